package mtab

import (
	"path"
	"slices"
	"strings"
)

// A sharing says how mounts and unmounts propagate to a mount. See mount_namespaces(7).
type sharing struct {
	peers  string // the group whose members pass them to each other
	master string // the group from which it only receives them
}

// sharingOf reads the optional fields of a line, such as "shared:7 master:1".
func sharingOf(optional string) (s sharing) {
	for field := range strings.FieldsSeq(optional) {
		switch name, group, _ := strings.Cut(field, ":"); name {
		case "shared":
			s.peers = group
		case "master":
			s.master = group
		}
	}
	return s
}

func (s sharing) receivesFrom(o sharing) bool {
	return o.peers != "" && (s.peers == o.peers || s.master == o.peers)
}

// CopiesOf lists the copies of a mount on other points. They arise below a directory that is bound onto another one.
func CopiesOf(m Mount, mounts []Mount) []Mount {
	t := treeOf(mounts)
	return slices.DeleteFunc(slices.Clone(mounts), func(c Mount) bool { return !t.isCopy(c, m) || t.hidden(c) || c.Point == m.Point })
}

// withoutHiddenCopies leaves out the copies that no path leads to. Below a directory that is bound onto itself, the
// kernel lists each mount twice: on the bind mount, and on the directory that it hides.
//
// A line is only left out while another line shows the same file system on the same point. So a copy that outlives its
// original appears in the next table, and nothing looks unmounted before it is.
func withoutHiddenCopies(mounts []Mount) []Mount {
	groups := lookalikes(mounts)
	if len(groups) == 0 {
		return mounts
	}
	t := treeOf(mounts)
	copies := map[int]bool{} // by ID
	for _, lines := range groups {
		shown := lines[max(0, slices.IndexFunc(lines, func(i int) bool { return !t.hidden(mounts[i]) }))]
		for _, i := range lines {
			if t.isCopy(mounts[i], mounts[shown]) && t.hidden(mounts[i]) {
				copies[mounts[i].ID] = true
			}
		}
	}
	for _, m := range mounts { // a copy stays if it carries a mount that is no copy, because umount would not remove it
		for !copies[m.ID] && copies[m.Parent] {
			delete(copies, m.Parent)
			m = mounts[t.lines[m.Parent]]
		}
	}
	return slices.DeleteFunc(mounts, func(m Mount) bool { return copies[m.ID] })
}

// lookalikes finds the groups of lines that show the same directory of the same file system on the same point.
func lookalikes(mounts []Mount) map[int][]int {
	type looks struct {
		major, minor uint32
		root, point  string
	}
	first, groups := make(map[looks]int, len(mounts)), map[int][]int{}
	for i, m := range mounts {
		l := looks{m.Major, m.Minor, m.Root, m.Point}
		switch k, seen := first[l]; {
		case !seen:
			first[l] = i
		case groups[k] == nil:
			groups[k] = []int{k, i}
		default:
			groups[k] = append(groups[k], i)
		}
	}
	return groups
}

// A tree is an index of a mount table, which has thousands of lines on a host of containers.
type tree struct {
	mounts []Mount
	lines  map[int]int // by ID
	taken  map[place]bool
}

// A place is a directory of one mount.
type place struct {
	mount int
	dir   string
}

func treeOf(mounts []Mount) tree {
	t := tree{mounts: mounts, lines: map[int]int{}, taken: map[place]bool{}}
	for i, m := range mounts {
		t.lines[m.ID], t.taken[place{m.Parent, m.Point}] = i, true
	}
	return t
}

// isCopy reports whether propagation ties c to m. Then an umount of m removes c too, and fails while c is in use.
func (t tree) isCopy(c, m Mount) bool {
	if c.ID == m.ID || c.Major != m.Major || c.Minor != m.Minor || c.Root != m.Root {
		return false
	}
	to, known := t.lines[c.Parent]
	from, ok := t.lines[m.Parent]
	return ok && known && t.mounts[to].sharing.receivesFrom(t.mounts[from].sharing) && within(c, t.mounts[to]) == within(m, t.mounts[from])
}

// hidden reports whether the mount has a Hider.
func (t tree) hidden(m Mount) bool {
	for range t.mounts { // each round goes one level up
		for dir := path.Dir(m.Point); len(dir) > 1; dir = path.Dir(dir) {
			if t.taken[place{m.Parent, dir}] {
				return true
			}
		}
		parent, ok := t.lines[m.Parent]
		if !ok || m.Parent == m.ID {
			break
		}
		m = t.mounts[parent]
	}
	return false
}

// Outlasts reports whether c, a mount of another namespace, would stay when m is unmounted in ours. incidental means that
// it is in m's place below some other mount, as when a container is given the whole tree.
func Outlasts(c Mount, theirs []Mount, m Mount, ours []Mount) (stays, incidental bool) {
	to := slices.IndexFunc(theirs, func(p Mount) bool { return p.ID == c.Parent })
	from := slices.IndexFunc(ours, func(p Mount) bool { return p.ID == m.Parent })
	if to < 0 || from < 0 {
		return true, false
	}
	a, b := theirs[to], ours[from]
	incidental = a.Major == b.Major && a.Minor == b.Minor && within(c, a) == within(m, b)
	// An unmount also passes through slaves that no table here shows, so any tie counts.
	return !incidental || b.sharing.peers == "" || a.sharing == sharing{}, incidental
}

// within returns the directory of the parent's file system on which a mount lies.
func within(m, parent Mount) string {
	return path.Join(parent.Root, strings.TrimPrefix(m.Point, parent.Point))
}
