// Package account keeps the users and the groups of users of one node, by the commands that its system has for them.
//
// What is to be done is always said as a change to what is there: the files are read, the commands follow from the difference, and the
// files are read again. So a change that is asked for a second time does nothing, one that was cut off is completed, and a command
// that ended well without effect is noticed.
package account

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/shorten"
)

// A User is one user as the node's own files have it.
type User struct {
	Name   string   `json:"name"`
	ID     int      `json:"id"`
	Group  string   `json:"group"`            // the primary group; its number where it has no name here
	Groups []string `json:"groups,omitempty"` // the others that it is in, sorted
	Home   string   `json:"home"`
	Shell  string   `json:"shell"`
	Info   string   `json:"info,omitempty"` // the comment (GECOS)
	Locked bool     `json:"locked,omitempty"`
	// Hash is the password as the system keeps it; empty: there is none, and nobody gets in by one.
	Hash string `json:"hash,omitempty"`
}

// A Group is a group of users.
type Group struct {
	Name  string   `json:"name"`
	ID    int      `json:"id"`
	Users []string `json:"users,omitempty"` // by the group's own list; whose primary group it is does not stand there
}

// A Book is what the node's own files have. Users and groups of a directory service are not in it.
type Database struct {
	Users  []User
	Groups []Group
}

// User finds a user; nil: there is none.
func (b *Database) User(name string) *User {
	i := slices.IndexFunc(b.Users, func(u User) bool { return u.Name == name })
	if i < 0 {
		return nil
	}
	return &b.Users[i]
}

// Group finds a group; nil: there is none.
func (b *Database) Group(name string) *Group {
	i := slices.IndexFunc(b.Groups, func(g Group) bool { return g.Name == name })
	if i < 0 {
		return nil
	}
	return &b.Groups[i]
}

// PrimaryOf is a user whose primary group that is; empty: nobody's.
func (b *Database) PrimaryOf(group string) string {
	i := slices.IndexFunc(b.Users, func(u User) bool { return u.Group == group })
	if i < 0 {
		return ""
	}
	return b.Users[i].Name
}

// A Change says what is to be so. What is not said stays as it is.
type Change struct {
	ID     int      `json:"id,omitempty"`
	Group  string   `json:"group,omitempty"`
	Groups []string `json:"groups,omitzero"` // nil: as they are; empty: none
	Home   string   `json:"home,omitempty"`
	Shell  string   `json:"shell,omitempty"`
	Info   *string  `json:"info,omitempty"`
	Locked *bool    `json:"locked,omitempty"`
	Hash   string   `json:"hash,omitempty"`
}

// On is the user with the change.
func (c Change) On(u User) User {
	set := func(p *string, v string) {
		if v != "" {
			*p = v
		}
	}
	if c.ID != 0 {
		u.ID = c.ID
	}
	set(&u.Group, c.Group)
	set(&u.Home, c.Home)
	set(&u.Shell, c.Shell)
	set(&u.Hash, c.Hash)
	if c.Info != nil {
		u.Info = *c.Info
	}
	if c.Locked != nil {
		u.Locked = *c.Locked
	}
	if c.Groups != nil {
		u.Groups = slices.Clone(c.Groups)
	}
	u.Groups = slices.DeleteFunc(slices.Clone(u.Groups), func(g string) bool { return g == u.Group })
	slices.Sort(u.Groups)
	u.Groups = slices.Compact(u.Groups)
	return u
}

// Differences names the attributes in which b is another than a, with both values; a password only by its name.
func Differences(a, b User) []string {
	var out []string
	differ := func(name, x, y string) {
		if x != y {
			out = append(out, fmt.Sprintf("%s=%s, not %s", name, orNone(x), orNone(y)))
		}
	}
	differ("ID", strconv.Itoa(a.ID), strconv.Itoa(b.ID))
	differ("PRIMARY", a.Group, b.Group)
	differ("GROUPS", strings.Join(a.Groups, ","), strings.Join(b.Groups, ","))
	differ("HOME", a.Home, b.Home)
	differ("SHELL", a.Shell, b.Shell)
	differ("INFO", a.Info, b.Info)
	differ("LOCKED", yesNo(a.Locked), yesNo(b.Locked))
	if a.Hash != b.Hash {
		out = append(out, "a different PASSWORD")
	}
	return out
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// The systems.
const (
	Linux = "linux"
	AIX   = "aix"
)

// Options configure a keeper.
type Options struct {
	Run func(context.Context, executor.Command) executor.Outcome
	// System is Linux or AIX.
	System string
	// Root is the directory whose etc has the files; empty: "/". The commands always work on the system's own.
	Root string
	// CommandDir is the only directory in which commands are looked for; empty: where the system has them.
	CommandDir string
	Now        func() time.Time // nil: time.Now
}

// A Keeper reads and changes the users of this node. Changes are to be made one at a time.
type Keeper struct {
	o   Options
	sys system
}

// A system says in which files and by which commands it is done. Its methods that return commands look at nothing but their arguments.
type system interface {
	read(ctx context.Context, k *Keeper) (Database, error)
	// own is the group that a user is in when none is said: empty, one of its own name.
	own() string
	shell(k *Keeper) string
	addUser(u User) []command
	changeUser(now, want User) []command
	deleteUser(name string) []command
	addGroup(g Group) []command
	changeGroup(g Group) []command
	deleteGroup(name string) []command
	// stranger asks the system's name service for a user or group (by name or number) that the files do not have.
	stranger(ctx context.Context, k *Keeper, database, key string) (string, error)
}

// A command is one program to run; stdin never appears in a log.
type command struct {
	name  string
	args  []string
	stdin string
}

// New makes a keeper.
func New(o Options) *Keeper {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Root == "" {
		o.Root = "/"
	}
	k := &Keeper{o: o, sys: linuxTools{}}
	if o.System == AIX {
		k.sys = aixTools{}
	}
	return k
}

// System is the system's name.
func (k *Keeper) System() string { return k.o.System }

// OwnGroup is the primary group of a user for whom none is said; empty: one of the user's own name, with the user's number.
func (k *Keeper) OwnGroup() string { return k.sys.own() }

// DefaultShell is the shell of a user for whom none is said.
func (k *Keeper) DefaultShell() string { return k.sys.shell(k) }

// Read reads the node's files.
func (k *Keeper) Read(ctx context.Context) (Database, error) { return k.sys.read(ctx, k) }

// Stranger is the name under which a directory service knows a user ("passwd") or group ("group") that the node's own files do not
// have; empty: nobody has that name or number.
func (k *Keeper) Stranger(ctx context.Context, database, key string) (string, error) {
	return k.sys.stranger(ctx, k, database, key)
}

// SetUser makes the user, or changes it to be so. made says that there was none. A primary group that is missing is made with groupID.
func (k *Keeper) SetUser(ctx context.Context, name string, c Change, groupID int) (made bool, changed []string, err error) {
	db, err := k.Read(ctx)
	if err != nil {
		return false, nil, err
	}
	now := db.User(name)
	if now == nil {
		if db.Group(c.Group) == nil && groupID != 0 {
			if err := k.do(ctx, k.sys.addGroup(Group{Name: c.Group, ID: groupID})); err != nil {
				return false, nil, err
			}
		}
		want := c.On(User{Name: name})
		if err := k.do(ctx, k.sys.addUser(want)); err != nil {
			return false, nil, err
		}
		return true, nil, k.isSo(ctx, want)
	}
	want := c.On(*now)
	if changed = Differences(want, *now); len(changed) == 0 {
		return false, nil, nil
	}
	if err := k.do(ctx, k.sys.changeUser(*now, want)); err != nil {
		return false, changed, k.halfNumbered(ctx, *now, want, err)
	}
	return false, changed, k.isSo(ctx, want)
}

// halfNumbered adds to an error what no second attempt mends: the user has its new number, and its files may have the old one.
func (k *Keeper) halfNumbered(ctx context.Context, now, want User, err error) error {
	db, unread := k.Read(ctx)
	if u := db.User(want.Name); unread != nil || u == nil || u.ID == now.ID {
		return err
	}
	return fmt.Errorf("%w; the user now has the number %d, but files may still belong to %d: find %s -user %d -exec chown -h %d {} +", err, want.ID, now.ID, want.Home, now.ID, want.ID)
}

// isSo looks whether the commands have done what they said.
func (k *Keeper) isSo(ctx context.Context, want User) error {
	db, err := k.Read(ctx)
	if err != nil {
		return err
	}
	u := db.User(want.Name)
	if u == nil {
		return errors.New("the commands succeeded, but the user does not exist")
	}
	if d := Differences(*u, want); len(d) > 0 {
		return fmt.Errorf("the commands succeeded, but the user has %s", strings.Join(d, "; "))
	}
	return nil
}

// DeleteUser removes the user, and leaves its files. there says whether there was one.
func (k *Keeper) DeleteUser(ctx context.Context, name string) (there bool, err error) {
	db, err := k.Read(ctx)
	if err != nil || db.User(name) == nil {
		return false, err
	}
	if err := k.do(ctx, k.sys.deleteUser(name)); err != nil {
		return true, err
	}
	if db, err = k.Read(ctx); err == nil && db.User(name) != nil {
		err = errors.New("the command succeeded, but the user still exists")
	}
	return true, err
}

// SetGroup makes the group, or gives it another number.
func (k *Keeper) SetGroup(ctx context.Context, want Group) (made, changed bool, err error) {
	db, err := k.Read(ctx)
	if err != nil {
		return false, false, err
	}
	now := db.Group(want.Name)
	switch {
	case now == nil:
		made, err = true, k.do(ctx, k.sys.addGroup(want))
	case now.ID == want.ID:
		return false, false, nil
	default:
		changed, err = true, k.do(ctx, k.sys.changeGroup(want))
	}
	if err != nil {
		return made, changed, err
	}
	if db, err = k.Read(ctx); err != nil {
		return made, changed, err
	}
	if g := db.Group(want.Name); g == nil || g.ID != want.ID {
		return made, changed, errors.New("the command succeeded, but the group does not exist or has another number")
	}
	return made, changed, nil
}

// DeleteGroup removes the group. there says whether there was one.
func (k *Keeper) DeleteGroup(ctx context.Context, name string) (there bool, err error) {
	db, err := k.Read(ctx)
	if err != nil || db.Group(name) == nil {
		return false, err
	}
	if who := db.PrimaryOf(name); who != "" {
		return true, fmt.Errorf("nothing was changed because it is the primary group of user %s", who)
	}
	if err := k.do(ctx, k.sys.deleteGroup(name)); err != nil {
		return true, err
	}
	if db, err = k.Read(ctx); err == nil && db.Group(name) != nil {
		err = errors.New("the command succeeded, but the group still exists")
	}
	return true, err
}

// do runs commands one after the other, up to the first that fails.
func (k *Keeper) do(ctx context.Context, list []command) error {
	for _, c := range list {
		if out := k.run(ctx, c, false); out.Err != nil {
			return fmt.Errorf("%s: %w", c.name, said(out))
		}
	}
	return nil
}

// said is what a command that failed has written, which says more than its status.
func said(o executor.Outcome) error {
	text := strings.Join(strings.Fields(o.Output), " ")
	if text == "" || o.Exit < 0 {
		return o.Err
	}
	return fmt.Errorf("exit status %d: %s", o.Exit, shorten.Middle(text, 400))
}

var commandDirs = []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"}

func (k *Keeper) run(ctx context.Context, c command, look bool) executor.Outcome {
	dirs := commandDirs
	if k.o.CommandDir != "" {
		dirs = []string{k.o.CommandDir}
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, c.name)
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		cmd := executor.Command{Scope: executor.Scope{Kind: "accounts", Name: c.name}, Op: "account", Path: path, Args: c.args, Trusted: true,
			Unrecorded: true, OutputLimit: 4 << 10, Warn: func(executor.Command, time.Duration) {}}
		if look {
			cmd.Timeout, cmd.OutputLimit = 20*time.Second, 8<<20
		}
		if c.stdin != "" {
			cmd.Stdin = []byte(c.stdin)
		}
		return k.o.Run(ctx, cmd)
	}
	return executor.Outcome{Exit: -1, Err: fmt.Errorf("it is not in %s on this node", strings.Join(dirs, ", "))}
}

// lines reads a file of the system, without what is empty or a comment; a file that is missing has none.
func (k *Keeper) lines(path string) ([]string, error) {
	b, err := os.ReadFile(filepath.Join(k.o.Root, path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []string
	for l := range strings.Lines(string(b)) {
		if l = strings.TrimRight(l, "\r\n"); l != "" && l[0] != '#' {
			out = append(out, l)
		}
	}
	return out, nil
}

// settle gives users their groups: the primary by its name, and the others by the groups' lists.
func (b *Database) settle() {
	member := map[string][]string{}
	for _, g := range b.Groups {
		for _, u := range g.Users {
			member[u] = append(member[u], g.Name)
		}
	}
	for i := range b.Users {
		b.Users[i] = Change{Groups: append([]string{}, member[b.Users[i].Name]...)}.On(b.Users[i])
	}
}
