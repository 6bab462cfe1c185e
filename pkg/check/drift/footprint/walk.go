package footprint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

const (
	maxPath      = 4096 // PATH_MAX of Linux
	maxPathDepth = 64
	maxLinks     = 40
	maxTreeFiles = 1000
	maxTreeDepth = 8

	mayRead, mayWrite, mayExecute = 4, 2, 1
)

// A place is the kind of file system that a path leads to.
type place int

const (
	onSystem    place = iota
	onLocalDisk       // a script may have mounted it, so only declared files are compared there
	away              // it is never touched
	onStorage         // the group's own, which is away for all looks but a Storage
)

// An entry is where a path leads.
type entry struct {
	real   string // without links
	place  place
	exists bool
	link   bool // the last component of the path is one
	stamp
	modified int64
	linked   int64           // when the newest link on the way was made
	moved    int64           // when a directory on the way may last have been renamed
	through  []*entry        // the directories that the path needs
	entered  map[uint32]bool // by user
}

// A stamp changes whenever a file does.
type stamp struct {
	inode          uint64
	size, changed  int64
	mode, uid, gid uint32
}

func (e *entry) is(kind uint32) bool { return e.exists && e.mode&unix.S_IFMT == kind }

// onlyRoots reports whether only root can change a directory. A file collection copies into no other.
func (l *Look) onlyRoots(dir string) bool {
	for e := l.at(dir); e.exists && e.uid == 0 && e.mode&0o022 == 0; e = l.at(filepath.Dir(e.real)) {
		if e.real == "/" {
			return true
		}
	}
	return false
}

// at follows a path component by component, so that it stops before it enters a file system that is away.
func (l *Look) at(path string) *entry { return l.follow(filepath.Clean(path), 0) }

func (l *Look) follow(path string, links int) *entry {
	// Each component costs a copy of the path, and any text may look like a path, such as a picture in base64.
	if len(path) >= maxPath || strings.Count(path, "/") > maxPathDepth {
		return &entry{real: path, place: away}
	}
	if e := l.seen[path]; e != nil {
		return e
	}
	e := &entry{real: path}
	if parent := filepath.Dir(path); parent != path {
		dir := l.follow(parent, links)
		e = &entry{real: filepath.Join(dir.real, filepath.Base(path)), place: dir.place, linked: dir.linked, moved: dir.moved, through: []*entry{dir}}
		if p, mounted := l.places[e.real]; mounted && dir.place != away {
			e.place = p
		}
		if !dir.is(unix.S_IFDIR) {
			return e
		}
	}
	var st unix.Stat_t
	if e.place != away && unix.Lstat(l.m.Root+e.real, &st) == nil {
		e.exists, e.stamp = true, stamp{st.Ino, st.Size, st.Ctim.Nano(), uint32(st.Mode), st.Uid, st.Gid} //nolint:unconvert // not on all systems
		if e.modified = st.Mtim.Nano(); e.is(unix.S_IFDIR) && e.changed != e.modified {                   // a new file in it sets both
			e.moved = max(e.moved, e.changed)
		}
	}
	if l.isStore(e) {
		e = &entry{real: e.real, place: away}
	}
	if e.is(unix.S_IFLNK) {
		l.seen[path] = &entry{real: e.real, place: e.place, link: true} // a loop ends here
		e = l.behind(e, links)
	}
	l.seen[path] = e
	return e
}

func (l *Look) behind(link *entry, links int) *entry {
	target, err := os.Readlink(l.m.Root + link.real)
	if err != nil || links >= maxLinks {
		return &entry{real: link.real, place: link.place, link: true}
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(link.real), target)
	}
	e := *l.follow(filepath.Clean(target), links+1)
	e.entered, e.moved = nil, max(e.moved, link.moved)
	e.link, e.through, e.linked = true, slices.Concat(link.through, e.through), max(e.linked, link.linked, link.changed)
	return &e
}

// access returns what a user may do with an entry. It grants all where an access list may, because it cannot read those.
func (l *Look) access(e *entry, u user) uint8 {
	if slices.ContainsFunc(e.through, func(dir *entry) bool { return !l.enters(dir, u) }) {
		return 0
	}
	bits := e.mode
	switch {
	case u.id == 0 && (e.is(unix.S_IFDIR) || bits&0o111 != 0):
		return mayRead | mayWrite | mayExecute
	case u.id == 0:
		return mayRead | mayWrite
	case e.uid == u.id:
		bits >>= 6
	case slices.Contains(u.groups, e.gid):
		bits >>= 3
	}
	if beyond := e.mode >> 3 & 7 &^ bits; beyond != 0 && e.uid != u.id && fileattr.ListAt(l.m.Root+e.real) != nil {
		bits |= beyond // the group's bits are then the list's mask
	}
	return uint8(bits & 7)
}

// enters remembers its answers, because nested links lead through the same directories again and again.
func (l *Look) enters(dir *entry, u user) bool {
	may, known := dir.entered[u.id]
	if !known {
		if may = l.access(dir, u)&mayExecute != 0; dir.entered == nil {
			dir.entered = map[uint32]bool{}
		}
		dir.entered[u.id] = may
	}
	return may
}

// leftover matches what editors, package managers and administrators leave beside a file.
var leftover = regexp.MustCompile(`^(#.*#|\.#.*|\.git|\.svn|\..*\.sw[a-p])$|~$|` +
	`[.-](bak|backup|old|orig|save|sav|dist|tmp|rej|dpkg-[a-z]+|ucf-[a-z]+|rpmnew|rpmsave|rpmorig)([._-]?[0-9][0-9._-]*)?$|\.20[0-9._-]{6,}$`)

// A program finds its files by their ending, so it does not read one that has more behind that, such as x.conf.before.
var ending, endingInside = regexp.MustCompile(`\.(conf|cnf|cfg|ini|ya?ml|json|xml|toml|properties|d)$`), regexp.MustCompile(`\.(conf|cnf|cfg|ini|ya?ml|json|xml|toml|properties)[._-]`)

func isLeftover(name string) bool {
	return leftover.MatchString(name) || endingInside.MatchString(name) && !ending.MatchString(name)
}

// tree lists a path and everything below it. It enters no link but the root. whole is false if there is too much.
func (l *Look) tree(root string) (paths []string, whole bool) {
	var walk func(path string, depth int) bool
	walk = func(path string, depth int) bool {
		e := l.at(path)
		if !e.exists && !e.link {
			return true
		}
		if paths = append(paths, path); len(paths) > maxTreeFiles || depth > maxTreeDepth {
			return false
		}
		if !e.is(unix.S_IFDIR) || e.link && depth > 0 {
			return true
		}
		for _, name := range l.names(e) {
			if !isLeftover(name) && !walk(filepath.Join(path, name), depth+1) {
				return false
			}
		}
		return true
	}
	whole = walk(root, 0)
	return paths, whole
}

// names returns none for a directory that has just been removed or replaced.
func (l *Look) names(dir *entry) []string {
	if names, known := l.listed[dir.real]; known || !dir.is(unix.S_IFDIR) {
		return slices.Clone(names)
	}
	f, err := safepath.Open(l.m.Root+dir.real, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(2 * maxTreeFiles)
	slices.Sort(names)
	l.listed[dir.real] = slices.Clone(names)
	return names
}
