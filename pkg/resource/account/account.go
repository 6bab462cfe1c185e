// Package account manages the users and groups of one node, using the system's own commands.
//
// Every request is a change to the current state: the files are read, the commands are derived from the difference, and
// the files are read again. So a repeated change does nothing, an interrupted change is completed, and a command that
// succeeded without effect is detected.
package account

import (
	"cmp"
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

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A User is a user as recorded in the node's local files.
type User struct {
	Name   string   `json:"name"`
	ID     int      `json:"id"`
	Group  string   `json:"group"`            // the primary group, or its ID if it has no name here
	Groups []string `json:"groups,omitempty"` // supplementary groups, sorted
	Home   string   `json:"home"`
	Shell  string   `json:"shell"`
	Info   string   `json:"info,omitempty"` // the comment (GECOS)
	Locked bool     `json:"locked,omitempty"`
	// Hash is the password as the system stores it. If it is empty, there is no password and password login is
	// impossible.
	Hash string `json:"hash,omitempty"`

	expires int64 // on Linux, the expiry date in days since 1970, or 0 if there is none or a lock has its place
}

// A Group is a group of users.
type Group struct {
	Name  string   `json:"name"`
	ID    int      `json:"id"`
	Users []string `json:"users,omitempty"` // listed members; omits users whose primary group it is
}

// A Database holds the accounts in the node's local files. It excludes users and groups of a directory service.
type Database struct {
	Users  []User
	Groups []Group
}

// User returns the named user, or nil if there is none.
func (b *Database) User(name string) *User {
	i := slices.IndexFunc(b.Users, func(u User) bool { return u.Name == name })
	if i < 0 {
		return nil
	}
	return &b.Users[i]
}

// Group returns the named group, or nil if there is none.
func (b *Database) Group(name string) *Group {
	i := slices.IndexFunc(b.Groups, func(g Group) bool { return g.Name == name })
	if i < 0 {
		return nil
	}
	return &b.Groups[i]
}

// PrimaryOf returns a user with the given primary group, or "" if there is none.
func (b *Database) PrimaryOf(group string) string {
	i := slices.IndexFunc(b.Users, func(u User) bool { return u.Group == group })
	if i < 0 {
		return ""
	}
	return b.Users[i].Name
}

// A Change describes the desired state. Unset fields are left unchanged.
type Change struct {
	ID     int      `json:"id,omitempty"`
	Group  string   `json:"group,omitempty"`
	Groups []string `json:"groups,omitzero"` // nil leaves them unchanged; empty removes all
	Home   string   `json:"home,omitempty"`
	Shell  string   `json:"shell,omitempty"`
	Info   *string  `json:"info,omitempty"`
	Locked *bool    `json:"locked,omitempty"`
	Hash   string   `json:"hash,omitempty"`
}

// On returns the user with the change applied.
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

// Differences lists the attributes in which b differs from a, with both values. A password is listed without its
// values.
func Differences(a, b User) []string {
	var out []string
	differ := func(name, x, y string) {
		if x != y {
			out = append(out, fmt.Sprintf("%s=%s, not %s", name, cmp.Or(x, "none"), cmp.Or(y, "none")))
		}
	}
	differ("ID", strconv.Itoa(a.ID), strconv.Itoa(b.ID))
	differ("PRIMARY", a.Group, b.Group)
	differ("GROUPS", strings.Join(a.Groups, ","), strings.Join(b.Groups, ","))
	differ("HOME", a.Home, b.Home)
	differ("SHELL", a.Shell, b.Shell)
	differ("INFO", a.Info, b.Info)
	differ("LOCKED", phrase.YesNo(a.Locked), phrase.YesNo(b.Locked))
	if a.Hash != b.Hash {
		out = append(out, "a different PASSWORD")
	}
	return out
}

// Supported systems.
const (
	Linux = "linux"
	AIX   = "aix"
)

// Options configure a keeper.
type Options struct {
	Run func(context.Context, executor.Command) executor.Outcome
	// System is Linux or AIX.
	System string
	// Root is the directory whose etc holds the files, "/" by default. The commands always work on the system's own
	// files.
	Root string
	// CommandDir, if set, is the only directory searched for commands. By default the system's directories are
	// searched.
	CommandDir string
	Now        func() time.Time // defaults to time.Now
	// ExpiryDir keeps the expiry dates of locked accounts.
	ExpiryDir string
}

// A Keeper reads and changes the users of this node. Callers must make changes one at a time.
type Keeper struct {
	o   Options
	sys system
}

// A system provides the files and commands of one operating system. Methods that return commands depend only on their
// arguments.
type system interface {
	read(ctx context.Context, k *Keeper) (Database, error)
	// own returns the default primary group, or "" if each user gets a group of the same name.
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

// New creates a Keeper.
func New(o Options) *Keeper {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Root = cmp.Or(o.Root, "/")
	k := &Keeper{o: o, sys: linuxTools{}}
	if o.System == AIX {
		k.sys = aixTools{}
	}
	return k
}

// System returns the system's name.
func (k *Keeper) System() string { return k.o.System }

// OwnGroup returns the default primary group, or "" if each user gets a group with the user's own name and ID.
func (k *Keeper) OwnGroup() string { return k.sys.own() }

// DefaultShell returns the shell for users that specify none.
func (k *Keeper) DefaultShell() string { return k.sys.shell(k) }

// Read reads the node's files.
func (k *Keeper) Read(ctx context.Context) (Database, error) { return k.sys.read(ctx, k) }

// Stranger returns the name of a user ("passwd") or group ("group") that a directory service knows but the local files
// do not. It returns "" if no account has that name or ID.
func (k *Keeper) Stranger(ctx context.Context, database, key string) (string, error) {
	return k.sys.stranger(ctx, k, database, key)
}

// SetUser creates the user, or updates it to match. made reports whether it was created. A missing primary group is
// created with groupID.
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
		if err := k.forgetExpiry(name); err != nil { // of a former user with this name
			return false, nil, err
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
	if err := k.beforeLockChanges(*now, &want); err != nil {
		return false, nil, err
	}
	if err := k.do(ctx, k.sys.changeUser(*now, want)); err != nil {
		return false, changed, k.halfNumbered(ctx, *now, want, err)
	}
	if !want.Locked {
		_ = k.forgetExpiry(name) // the next lock replaces it anyway
	}
	return false, changed, k.isSo(ctx, want)
}

// halfNumbered annotates an error that a retry cannot fix: the user has its new ID, but its files may still have the
// old one.
func (k *Keeper) halfNumbered(ctx context.Context, now, want User, err error) error {
	db, unread := k.Read(ctx)
	if u := db.User(want.Name); unread != nil || u == nil || u.ID == now.ID {
		return err
	}
	return fmt.Errorf("%w; the user now has the number %d, but files may still belong to %d: find %s -user %d -exec chown -h %d {} +", err, want.ID, now.ID, want.Home, now.ID, want.ID)
}

// isSo checks that the commands had the intended effect.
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

// DeleteUser removes the user but keeps its files. there reports whether the user existed.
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

// SetGroup creates the group, or changes its ID.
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

// DeleteGroup removes the group. there reports whether it existed.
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

// do runs commands in order, stopping at the first failure.
func (k *Keeper) do(ctx context.Context, list []command) error {
	for _, c := range list {
		if out := k.run(ctx, c, false); out.Err != nil {
			return fmt.Errorf("%s: %w", c.name, said(out))
		}
	}
	return nil
}

// said returns a failed command's output as an error, because it is more informative than the exit status.
func said(o executor.Outcome) error {
	text := strings.Join(strings.Fields(o.Output), " ")
	if text == "" || o.Exit < 0 {
		return o.Err
	}
	return fmt.Errorf("exit status %d: %q", o.Exit, phrase.ShortenMiddle(text, 400))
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

// lines reads a system file, skipping blank lines and comments. A missing file has no lines.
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

// settle fills in each user's groups: the name of the primary group, and the others from the groups' member lists.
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
