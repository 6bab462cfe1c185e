package footprint

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/internal/phrase"
)

const maxFiles = 5000

// Running is what the processes of an application use at one moment. The oldest process comes first in each list.
type Running struct {
	Oldest        int // 0 if there is none
	Users, Groups []uint32
	// Written are the files that are open for writing.
	Programs, Libraries, Written []string
	Arguments                    []string
	// Sockets has the processes that hold each inode.
	Sockets map[uint32][]int
}

// An Application is one of a group, on the node that runs it.
type Application struct {
	executor.Makeup
	Running Running
	// Scripts and Declared are what the definition names as its scripts and as its configuration.
	Scripts, Declared []string
	// Hints are words, such as its parameters, that may name configuration.
	Hints []string
	// Unit means that nothing but systemd prepares its start. A script may make directories and accounts first.
	Unit bool
	// Everywhere means that it runs on the standbys too, and OwnFiles that it has other files there, in its other role.
	Everywhere, OwnFiles bool
}

// A Group is what runs here.
type Group struct {
	Applications []Application
	// Devices has the mount point of each device, or "" for a raw disk.
	Devices map[string]string
	// Storage means that some of its files move with it.
	Storage bool
	// Bound means that it listens at one of this node's own addresses, and not at all of them.
	Bound bool
}

// A describer collects one description.
type describer struct {
	*Look
	files    map[string]File
	trees    map[string]bool
	accounts map[string]Account
	out      Description
}

// Describe says what a group uses now.
func (l *Look) Describe(ctx context.Context, g Group) *Description {
	d := &describer{Look: l, files: map[string]File{}, trees: map[string]bool{}, accounts: map[string]Account{}}
	owners := d.disks(g)
	for i := range g.Applications {
		a := &g.Applications[i]
		if a.OwnFiles {
			a = &Application{Declared: a.Declared}
		}
		d.application(ctx, a, d.runsAs(a, g.Storage, owners))
	}
	d.pairKeys()
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[path]
		f.Binds = g.Bound && f.Role == Config && f.Form == formText && d.content(d.at(path)).namesSelf
		d.out.Files = append(d.out.Files, f)
	}
	for _, subject := range slices.Sorted(maps.Keys(d.accounts)) {
		d.out.Accounts = append(d.out.Accounts, d.accounts[subject])
	}
	slices.Sort(d.out.Unchecked)
	d.out.Trees, d.out.Unchecked = slices.Sorted(maps.Keys(d.trees)), slices.Compact(d.out.Unchecked)
	return &d.out
}

// ChangedSince reports whether a group's configuration has changed since that time. A removed file changes its directory.
func (l *Look) ChangedSince(ctx context.Context, g Group, t time.Time) bool {
	g.Devices = nil
	return slices.ContainsFunc(l.Describe(ctx, g).Files, func(f File) bool { return f.Role == Config && l.at(f.Path).changed > t.UnixNano() })
}

func (d *describer) unchecked(what string) { d.out.Unchecked = append(d.out.Unchecked, what) }

// disks returns the users who own the top of a file system. It looks only at file systems on a disk, which cannot hang
// for a server, and holds none for longer than a system call.
func (d *describer) disks(g Group) (owners []uint32) {
	for _, device := range slices.Sorted(maps.Keys(g.Devices)) {
		disk, number, ok := d.m.Measure(device)
		if !ok {
			continue
		}
		var top unix.Stat_t
		if point := g.Devices[device]; point != "" && unix.Stat(d.m.Root+point, &top) == nil {
			owners = append(owners, top.Uid)
			disk.Used, disk.Format = fileSystemSize(d.m.Root+point), d.format(device, number).name
		}
		d.out.Disks = append(d.out.Disks, disk)
	}
	return owners
}

// runsAs notes the application's accounts, and returns the user who must reach its files. That is root, or "", if any
// of its processes is root's, because such a one opens the files for the others.
func (d *describer) runsAs(a *Application, storage bool, owners []uint32) (name string) {
	users := a.Running.Users
	unprivileged := len(users) > 0 && !slices.Contains(users, 0)
	add := func(id uint32, group bool) {
		account := Account{Group: group, ID: id, Shared: storage && (unprivileged || !group),
			Owner: !group && (unprivileged || slices.Contains(owners, id)), Vital: a.Unit}
		if id == 0 {
			return
		}
		if account.Name = d.m.Directory.Name(id, group); account.Name == "" {
			d.unchecked(fmt.Sprintf("%s%d, which is not a local account", account.subject(), id))
			return
		}
		d.accounts[account.subject()] = account
	}
	for _, id := range slices.Compact(slices.Clone(users)) {
		add(id, false)
	}
	for _, id := range slices.Compact(slices.Clone(a.Running.Groups)) {
		add(id, true)
	}
	if unprivileged {
		return d.m.Directory.Name(users[0], false)
	}
	return ""
}

// application adds the files. The first role of a file stays: what is written is no configuration, wherever it lies.
func (d *describer) application(ctx context.Context, a *Application, user string) {
	add := func(path string, role Role, change func(*File)) { d.add(ctx, path, role, user, change) }
	// Most scripts only use their directories. What an agent or the application makes by itself is not known.
	made := !a.Unit && (len(a.Scripts) == 0 || slices.ContainsFunc(a.Scripts, func(path string) bool {
		return !d.at(path).is(unix.S_IFREG) || d.content(d.at(path)).makesDirectories
	}))
	for _, path := range slices.Concat(a.Written, a.Running.Written) {
		if dir := filepath.Dir(path); d.outputDirectory(a, dir) {
			add(dir, Output, func(f *File) { f.Optional = made || !a.Started.IsZero() && bornAfter(d.m.Root+dir, a.Started) })
			add(path, Output, func(f *File) { f.Optional = true })
		}
	}
	d.configuration(ctx, a, user)
	for i, path := range slices.Concat(a.Programs, a.Running.Programs) {
		if d.installed(path) { // root starts most of them
			d.add(ctx, path, Program, "", func(f *File) { f.Vital = a.Unit && i <= len(a.Programs) })
		}
	}
	for _, path := range slices.Concat(a.Running.Libraries, a.Read) {
		if d.installed(path) {
			add(d.soname(path), Input, func(*File) {})
		}
	}
	d.mentioned(ctx, a, user)
	for _, word := range a.Names {
		for _, dir := range []string{"/var/lib/" + word, "/var/log/" + word} {
			if d.outputDirectory(a, dir) && !slices.ContainsFunc(d.site.Shared, func(point string) bool { return below(point, dir) }) {
				add(dir, Output, func(f *File) { f.Optional = a.Started.IsZero() || bornAfter(d.m.Root+dir, a.Started) })
			}
		}
	}
}

// mentioned adds the installed files that the configuration names, because a reload may have opened them unseen. It also
// says which configuration no start has read yet.
func (d *describer) mentioned(ctx context.Context, a *Application, user string) {
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[path]
		if f.Role != Config || f.Form != formText || f.Optional {
			continue
		}
		if !a.Started.IsZero() && d.at(path).changed > a.Started.UnixNano() {
			d.unchecked("whether a start accepts " + path + ", which was changed since the last one")
		}
		for _, name := range d.content(d.at(path)).mentions {
			e := d.at(name)
			if d.installed(name) && e.is(unix.S_IFREG) && (below(name, "/etc") || below(name, "/usr") || e.mode&0o111 != 0 || e.size <= maxText && d.content(e).form == formPEM) {
				d.add(ctx, name, Input, phrase.If(!f.Script, user), func(*File) {})
			}
		}
	}
}

// installed reports whether a path is of the kind that an administrator must provide on each node.
func (d *describer) installed(path string) bool {
	e := d.at(path)
	return e.place == onSystem && !volatile(e.real) && (e.is(unix.S_IFREG) || e.is(unix.S_IFDIR))
}

func (d *describer) outputDirectory(a *Application, dir string) bool {
	e := d.at(dir)
	temporary := dir != "/tmp" && below(dir, "/tmp") || dir != "/var/tmp" && below(dir, "/var/tmp")
	return e.place == onSystem && e.is(unix.S_IFDIR) && !temporary && !slices.ContainsFunc(a.Made, func(made string) bool { return below(dir, made) })
}

func (d *describer) add(ctx context.Context, path string, role Role, user string, change func(*File)) {
	if _, known := d.files[path]; known {
		return
	}
	if len(d.files) >= maxFiles {
		d.unchecked(fmt.Sprintf("the files beyond the first %d", maxFiles))
		return
	}
	f, e := d.describe(path, role), d.at(path)
	switch {
	case f.Form == formMissing:
		return
	case f.Form == formUnread:
		d.unchecked(path + ", which cannot be read")
	}
	if u := d.user(ctx, user); e.exists && u.err == nil {
		f.User, f.Access = user, d.access(e, u)&needed(&f)
	}
	change(&f)
	d.files[path] = f
}

// needed returns the rights that matter for a file, if the holder has them.
func needed(f *File) uint8 {
	switch {
	case f.Role == Output && f.Form == formDirectory:
		return mayWrite | mayExecute
	case f.Role == Output:
		return mayWrite
	case f.Role == Config && f.Form != formDirectory, strings.Contains(filepath.Base(f.Path), ".so"):
		return mayRead
	}
	return mayRead | mayExecute
}

// soname returns the link by which programs find a library, because the file's own name has its exact version.
func (d *describer) soname(path string) string {
	for name := path; strings.Contains(filepath.Base(name), ".so."); name = strings.TrimSuffix(name, filepath.Ext(name)) {
		if e := d.at(name); e.link && e.real == d.at(path).real {
			return name
		}
	}
	return path
}

// looksLikeConfiguration keeps the logs and the data among a program's arguments from being compared.
var looksLikeConfiguration = regexp.MustCompile(`/(etc|conf|config)/|\.(conf|cnf|cfg|ini|ya?ml|toml|properties|sh|ksh|py|pl)$`)

// configuration adds what is declared, what the unit or the arguments name, and the directories named after the unit.
func (d *describer) configuration(ctx context.Context, a *Application, user string) {
	named := slices.Clone(a.Settings)
	for _, word := range slices.Concat(a.Hints, a.Running.Arguments) {
		if filepath.IsAbs(word) && looksLikeConfiguration.MatchString(word) && d.installed(word) && d.at(word).is(unix.S_IFREG) {
			named = append(named, filepath.Clean(word))
		}
	}
	for _, path := range a.Scripts {
		if d.at(path).is(unix.S_IFREG) {
			d.add(ctx, filepath.Clean(path), Config, "", func(f *File) { f.Script = true })
		}
	}
	for _, path := range a.Declared {
		if e := d.at(path); e.exists {
			d.addTree(ctx, path, user, func(*File) {})
		} else {
			d.unchecked(path + " of CONFIG, which is not on a local disk of the holder")
		}
	}
	for _, path := range named {
		if d.at(path).place == onSystem {
			d.addTree(ctx, path, phrase.If(slices.Contains(a.Read, path) || slices.Contains(a.Running.Arguments, path), user), func(*File) {}) // root reads the others
		}
	}
	read := map[string]bool{}
	for _, path := range a.Read {
		read[path] = true
	}
	unused := func(f *File) { // such as a site that is not enabled. One that was changed since the start may have been reloaded
		e := d.at(f.Path)
		f.Optional = !a.Started.IsZero() && !read[e.real] && !read[d.at(filepath.Dir(f.Path)).real] &&
			(f.Form == formDirectory || e.changed < a.Started.UnixNano())
	}
	for _, word := range slices.Concat(a.Names, []string{user}) {
		dir := "/etc/" + word
		if e := d.at(dir); word == "" || e.place != onSystem || !e.is(unix.S_IFDIR) {
			continue
		}
		if i := slices.IndexFunc(named, func(path string) bool { return below(filepath.Dir(path), dir) }); i >= 0 { // one of several instances
			dir = filepath.Dir(named[i])
		}
		d.addTree(ctx, dir, user, unused)
	}
}

func (d *describer) addTree(ctx context.Context, root, user string, change func(*File)) {
	if d.trees[root] {
		return
	}
	paths, whole := d.tree(root)
	if !whole {
		d.unchecked(root + ", which has too many files")
		return
	}
	d.trees[root] = true
	for _, path := range paths {
		d.add(ctx, path, Config, user, change)
	}
}

func below(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }
