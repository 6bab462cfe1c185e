package footprint

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

const maxFiles = 5000

// A describer collects one description.
type describer struct {
	*Look
	files    map[string]drift.File
	trees    map[string]bool
	accounts map[string]drift.Account
	usedBy   map[string]int  // the first application that uses each file
	written  map[string]bool // by identity
	sourced  map[string]bool // by a script
	lists    map[string]bool // the directories whose entries count
	inListed map[string]bool // the files of the directories that the configuration names
	current  int
	outside  []string
	out      drift.Description
}

// Describe says what a group uses now.
func (l *Look) Describe(ctx context.Context, g drift.Group) *drift.Description {
	d := &describer{Look: l, files: map[string]drift.File{}, trees: map[string]bool{}, accounts: map[string]drift.Account{}, usedBy: map[string]int{},
		written: map[string]bool{}, sourced: map[string]bool{}, lists: map[string]bool{}, inListed: map[string]bool{}, outside: g.Outside}
	for i := range g.Applications {
		for _, path := range slices.Concat(g.Applications[i].Written, g.Applications[i].Running.Written) {
			d.written[d.identity(d.at(path))] = true
		}
	}
	owners := d.disks(g)
	for i := range g.Applications {
		a := &g.Applications[i]
		if d.current = i; a.OwnFiles {
			a = &drift.Application{Declared: a.Declared}
		}
		d.application(ctx, a, d.runsAs(ctx, a, g.Storage, owners))
		started := a.Started
		if started.IsZero() && !a.Everywhere { // its start was not watched
			started = a.Running.Began.Truncate(time.Second)
		}
		if !started.IsZero() && (d.out.Started == 0 || started.UnixNano() < d.out.Started) {
			d.out.Started = started.UnixNano()
		}
		d.out.Starting = d.out.Starting || a.Starting
	}
	for _, path := range g.Named {
		d.named(ctx, &drift.Application{}, path, "")
	}
	for _, path := range g.Pending {
		d.pending(ctx, path)
	}
	d.pairKeys(g)
	d.out.Hosts = d.hosts()
	d.portNames(ctx, g)
	d.out.Loads = d.loads(g)
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[path]
		f.Binds = g.Bound && f.Role == drift.Config && f.Form == formText && d.content(d.at(path)).namesSelf
		if maySecret(&f, d.at(path)) {
			f.Secrecy = d.secrecy(d.at(path))
		}
		d.out.Files = append(d.out.Files, f)
	}
	for _, subject := range slices.Sorted(maps.Keys(d.accounts)) {
		d.out.Accounts = append(d.out.Accounts, d.accounts[subject])
	}
	slices.Sort(d.out.Unchecked)
	d.out.Lists = slices.Sorted(maps.Keys(d.lists))
	d.out.Trees, d.out.Unchecked = slices.Sorted(maps.Keys(d.trees)), slices.Compact(d.out.Unchecked)
	return &d.out
}

// pending adds a file that is known to differ, also if this node lacks it, and so has started without it.
func (d *describer) pending(ctx context.Context, path string) {
	if _, known := d.files[path]; known || !filepath.IsAbs(path) || d.at(path).place == away {
		return
	}
	d.input(ctx, &drift.Application{}, path, "")
	if f := d.describe(path, drift.Config); f.Form == formMissing || f.Form == formDangling {
		d.files[path] = f
	}
}

// ChangedSince reports whether a group's configuration has changed since that time. A removed file changes its directory.
func (l *Look) ChangedSince(ctx context.Context, g drift.Group, t time.Time) bool {
	g.Devices = nil
	d := l.Describe(ctx, g)
	return slices.ContainsFunc(d.Files, func(f drift.File) bool {
		return (f.Role == drift.Config && !f.Own || slices.Contains(d.Lists, f.Path)) && l.at(f.Path).changed > t.UnixNano()
	})
}

// identity names a file whatever mount leads to it. A log that is known by two paths would pass for a configuration that
// always changes, and be read again in every look.
func (*describer) identity(e *entry) string {
	if !e.exists {
		return e.real
	}
	return fmt.Sprint(e.inode, "/", filepath.Base(e.real))
}

func (d *describer) unchecked(what string) { d.out.Unchecked = append(d.out.Unchecked, what) }

// disks returns the users who own the top of a file system. It looks only at file systems on a disk, which cannot hang
// for a server, and holds none for longer than a system call.
func (d *describer) disks(g drift.Group) (owners []uint32) {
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
func (d *describer) runsAs(ctx context.Context, a *drift.Application, storage bool, owners []uint32) (name string) {
	users := a.Running.Users
	unprivileged := len(users) > 0 && !slices.Contains(users, 0)
	add := func(id uint32, group bool) {
		account := drift.Account{Group: group, ID: id, Shared: storage && (unprivileged || !group),
			Owner: !group && (unprivileged || slices.Contains(owners, id)), Vital: a.Unit}
		if id == 0 {
			return
		}
		if account.Name = d.m.Directory.Name(id, group); account.Name == "" {
			d.unchecked(fmt.Sprintf("%s%d, which has no name of its own", subjectOf(account), id))
			return
		}
		if !group && d.usesSu(a) { // a password may have expired here too since the start
			_, account.Login = d.m.Directory.Closed(ctx, account.Name)
		}
		d.accounts[subjectOf(account)] = account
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

// usesSu reports whether su has started the application.
// usesSu also counts a monitor or a stop script, which no start shows.
func (d *describer) usesSu(a *drift.Application) bool {
	return d.ran(a, "su") || d.ran(&drift.Application{Scripts: a.Scripts}, "su")
}

// ran reports whether the start has run one of these commands. If it was not watched, its scripts say.
func (d *describer) ran(a *drift.Application, commands ...string) (yes bool) {
	if a.Started.IsZero() {
		d.walkScripts(a.Scripts, func(_, _ string, s *shellscript.Script) { yes = yes || s.Uses(commands...) })
	}
	return yes || slices.ContainsFunc(slices.Concat(a.Running.Programs, a.Read), func(path string) bool { return slices.Contains(commands, filepath.Base(path)) })
}

// application adds the files. The first role of a file stays: what is written is no configuration, wherever it lies.
func (d *describer) application(ctx context.Context, a *drift.Application, user string) {
	add := func(path string, role drift.Role, change func(*drift.File)) { d.add(ctx, path, role, user, change) }
	// Most scripts only use their directories. What an agent or the application makes by itself is not known.
	made := !a.Unit && (len(a.Scripts) == 0 || d.ran(a, "mkdir", "install"))
	optional := func(dir string) bool {
		return made || d.selfMade(a, dir) || !a.Started.IsZero() && bornAfter(d.m.Root+dir, a.Started)
	}
	for _, path := range slices.Concat(a.Written, a.Running.Written) {
		if dir := filepath.Dir(path); d.outputDirectory(a, dir) {
			writer := user
			if owner := d.at(dir).uid; owner != 0 && slices.Contains(a.Running.Users, owner) { // root would not need the directory given away
				writer = d.m.Directory.Name(owner, false)
			}
			d.add(ctx, dir, drift.Output, writer, func(f *drift.File) { f.Optional = optional(dir) })
			d.add(ctx, path, drift.Output, writer, func(f *drift.File) { f.Optional = true })
		}
	}
	d.declared(ctx, a, user)
	for _, dir := range append(slices.Clone(a.Places), a.Running.Directory) {
		if dir != "" && dir != "/" && !inRun(dir) && d.outputDirectory(a, dir) {
			add(dir, drift.Input, func(f *drift.File) { f.Optional = optional(dir) })
			if f, known := d.files[dir]; known && slices.Contains(a.Places, dir) && !optional(dir) {
				f.Optional, f.Vital = false, true
				d.files[dir] = f
			}
		}
	}
	for i, path := range slices.Concat(a.Programs, a.Running.Programs) {
		if e := d.at(path); d.comparable(e) && !temporary(e.real) {
			role := drift.Program
			if !shellscript.OfSystem(e.real) && d.content(e).form == formText {
				role = drift.Config
			}
			d.add(ctx, path, role, "", func(f *drift.File) { f.Vital = a.Unit && i <= len(a.Programs) && role == drift.Program })
			d.mustRun(ctx, path, user)
		}
	}
	d.inputs(ctx, a, user)
	d.unwatched(ctx, a)
	d.mentioned(ctx, a, user)
	d.locales(a)
	d.images(ctx, a)
	compared := false
	for path, f := range d.files {
		compared = compared || d.usedBy[path] == d.current && f.Role == drift.Config && !f.Script && !f.Optional && f.Digest != ""
	}
	if !compared && a.Name != "" && (!a.Started.IsZero() || len(a.Standing) > 0) {
		d.unchecked("the configuration of " + a.Name + ": it has read none from a local disk of the system. If it has one, name it in CONFIG=")
	}
}

// selfMade reports whether the running application has probably made something itself, such as a library that it unpacks.
// An update replaces the system's files under it too.
func (d *describer) selfMade(a *drift.Application, path string) bool {
	e := d.at(path)
	return !a.Running.Began.IsZero() && slices.Contains(a.Running.Users, e.uid) && e.changed > a.Running.Began.Add(-time.Second).UnixNano() &&
		!slices.ContainsFunc([]string{"/etc", "/lib", "/lib64", "/usr"}, func(dir string) bool { return below(e.real, dir) }) &&
		bornAfter(d.m.Root+e.real, a.Running.Began)
}

func (d *describer) outputDirectory(a *drift.Application, dir string) bool {
	e := d.at(dir)
	return e.place == onSystem && e.is(unix.S_IFDIR) && !temporary(filepath.Dir(dir)) && !slices.ContainsFunc(a.Made, func(made string) bool { return below(dir, made) })
}

func (d *describer) add(ctx context.Context, path string, role drift.Role, user string, change func(*drift.File)) {
	if _, known := d.files[path]; known || !filepath.IsAbs(path) || role != drift.Config && role != drift.Program &&
		slices.ContainsFunc(d.outside, func(dir string) bool { return below(path, dir) }) {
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
		if f.User, f.Access = user, d.access(e, u)&needed(&f); role == drift.Config && f.Form == formText && d.content(e).runnable {
			f.Access = d.access(e, u) & (mayRead | mayExecute)
		}
	}
	change(&f)
	d.files[path], d.usedBy[path] = f, d.current
}

// mustRun demands the right to run a program, even if it also counts as configuration. The application's user may be the
// one who starts it, unless only root can here.
func (d *describer) mustRun(ctx context.Context, path, user string) {
	f, known := d.files[path]
	if u := d.user(ctx, user); u.err != nil || u.groups == nil || d.access(d.at(path), u)&mayExecute == 0 {
		user = f.User
	}
	if u := d.user(ctx, user); known && u.err == nil && f.Role != drift.Output {
		f.User, f.Access = user, d.access(d.at(path), u)&(mayRead|mayExecute)
		d.files[path] = f
	}
}

// needed returns the rights that matter for a file, if the holder has them.
func needed(f *drift.File) uint8 {
	switch {
	case f.Role == drift.Output && f.Form == formDirectory:
		return mayWrite | mayExecute
	case f.Role == drift.Output:
		return mayWrite
	case f.Role == drift.Config && f.Form != formDirectory, strings.Contains(filepath.Base(f.Path), ".so"):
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

func below(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }
