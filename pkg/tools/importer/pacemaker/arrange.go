package pacemaker

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// arrange puts a unit's members in order and settles its nodes, or refuses it.
func (t *translation) arrange(u *unit) {
	if u.blocks[0].idle() {
		return
	}
	for _, b := range u.blocks {
		u.members = append(u.members, b.members...)
	}
	t.absorbCloudAgents(u)
	t.addressesBeforeDatabase(u)
	if !sortMembers(u) {
		t.dropOptionalWaits(u)
		if b := u.main(); !sortMembers(u) {
			t.refuse(b, b.Element, "the order of its resources, and of those that run with it, is a circle")
			return
		}
	}
	t.splitMirrors(u)
	t.divide(u)
	t.keepOrderOfStorage(u)
	u.nodes = u.nodes.without(disliked(u))
	for _, b := range u.blocks {
		t.countInstances(b)
	}
	if b := u.main(); u.nodes == 0 && u.refusal == "" {
		t.refuse(b, b.Element, "its constraints, and those of what must run with it, leave it no node")
	}
}

// addressesBeforeDatabase lets addresses come up before a database is promoted, so that they stay until it is demoted.
// The standbys replicate through such an address, and would otherwise miss the last records of a switchover.
func (t *translation) addressesBeforeDatabase(u *unit) {
	for _, db := range u.members {
		if db.kind != database || !t.cib.Spend(len(u.members)) {
			continue
		}
		successors := map[*member][]*member{}
		for _, m := range u.members {
			for _, w := range m.after {
				successors[w.on] = append(successors[w.on], m)
			}
		}
		seen := map[*member]bool{db: true}
		for next := slices.Clone(successors[db]); len(next) > 0; next = next[1:] {
			m := next[0]
			switch {
			case seen[m]:
			case m.kind != address:
				m.after = append(m.after, wait{on: db})
			default:
				next = append(next, successors[m]...)
				m.after = slices.DeleteFunc(m.after, func(w wait) bool {
					if w.on == db {
						t.log.remark(w.order, m.block, addressFirst)
					}
					return w.on == db
				})
			}
			seen[m] = true
		}
	}
}

const addressFirst = "the address comes up before the promotion and stays until after the demotion, so that the standbys receive the last record"

func (t *translation) dropOptionalWaits(u *unit) {
	for _, m := range u.members {
		m.after = slices.DeleteFunc(m.after, func(w wait) bool {
			if w.optional {
				t.log.remark(w.order, m.block, "left out, because the orders form a circle, and a group stops in the reverse order of its start")
			}
			return w.optional
		})
	}
}

// sortMembers orders the members by their waits, and otherwise as the file does. It fails if the waits form a circle.
func sortMembers(u *unit) bool {
	var sorted []*member
	done := map[*member]bool{} // false while a member's predecessors are visited
	var visit func(m *member) bool
	visit = func(m *member) bool {
		if finished, seen := done[m]; seen {
			return finished
		}
		done[m] = false
		for _, w := range m.after {
			if !visit(w.on) {
				return false
			}
		}
		done[m], sorted = true, append(sorted, m)
		return true
	}
	for _, m := range u.members {
		if !visit(m) {
			return false
		}
	}
	u.members = sorted
	return true
}

// keepOrderOfStorage leaves storage to its agent where Holdfast's own kind could not start as early as the CIB asks:
// a group activates its mirror, its volume groups and its file systems in this order.
func (t *translation) keepOrderOfStorage(u *unit) {
	earliest := map[*member]kind{} // the earliest kind of storage among the members that wait for this one
	for _, m := range slices.Backward(u.members) {
		below, feeds := earliest[m]
		if feeds && below < m.kind && (m.kind == fileSystem || m.kind == volumeGroup) {
			t.keepAgent(m, "other storage of the group needs it first")
		}
		if m.kind <= volumeGroup && (!feeds || m.kind < below) {
			below, feeds = m.kind, true
		}
		for _, w := range m.after {
			if known, ok := earliest[w.on]; feeds && w.on.part == m.part && (!ok || below < known) {
				earliest[w.on] = below
			}
		}
	}
}

func (t *translation) keepAgent(m *member, because string) {
	m.kind = application
	t.log.remark(m.Element, m.block, "it keeps its agent instead of becoming Holdfast's own kind of storage, because %s", because)
}

func mountPoint(m *member) string { return path.Clean(m.Params.Text("directory")) }

// enclosing reports whether the directory, or one above it, satisfies f.
func enclosing(dir string, f func(string) bool) bool {
	for dir = dir[:min(len(dir), 4096)]; len(dir) > 1; dir = dir[:max(0, strings.LastIndexByte(dir, '/'))] {
		if f(dir) {
			return true
		}
	}
	return false
}

// separateMounts leaves a file system to its agent if it is mounted in or on that of another group, which Holdfast's
// own file systems must not be.
func (t *translation) separateMounts() {
	var mounts []*member
	owner := map[string]*member{}
	for _, u := range t.units {
		for _, m := range u.members {
			if m.kind == fileSystem && u.imported() {
				mounts = append(mounts, m)
				owner[mountPoint(m)] = cmp.Or(owner[mountPoint(m)], m)
			}
		}
	}
	for _, m := range mounts {
		if enclosing(mountPoint(m), func(dir string) bool { return owner[dir] != nil && !owner[dir].sharesGroup(m) }) {
			t.keepAgent(m, "its mount point lies in a file system of another group")
		}
	}
}

// countInstances refuses a clone that does not have one instance on each of its nodes.
func (t *translation) countInstances(b *block) {
	u := b.unit
	if b.Kind != cib.Clone && !slices.ContainsFunc(b.members, isMirror) {
		return
	}
	instances := b.Meta.Int(len(t.nodes.source), "clone-max")
	if list := strings.Fields(b.members[0].Params.Text("node_list")); b.Promotable && len(list) > 0 {
		var listed nodeSet
		for _, name := range list {
			if i := t.nodes.index(name); i >= 0 {
				listed |= only(i)
			}
		}
		u.nodes &= cmp.Or(listed, u.nodes)
	}
	switch mirrored := slices.ContainsFunc(b.members, isMirror); {
	case b.Meta.Int(1, "clone-node-max") > 1 || b.Meta.Bool("globally-unique", false) && b.everywhere:
		t.refuse(b, b.Element, "the clone has numbered instances, or several on a node, but a group runs once on each node")
	case mirrored && b.Promotable && min(instances, b.allowed.count()) > 2:
		t.refuse(b, b.Element, "DRBD runs on more than two nodes here, but a mirrored disk has two copies. If it has only two, set clone-max=2")
	case mirrored && (u.nodes.count() == 1 || b.Promotable && instances < 2):
		t.refuse(b, b.Element, "DRBD can be primary on one node only here, but a mirrored disk needs two")
	case mirrored && u.nodes.count() > 2:
		best := byScore(u, nil)
		u.nodes = only(best[0]) | only(best[1])
		t.log.remark(b.Element, b, "the CIB does not say which two nodes have the disks, so check that they are %s", t.nodes.say(u.nodes))
	case (b.everywhere || b.Promotable) && instances < u.nodes.count():
		t.refuse(b, b.Element, "the clone has %d instances for %d nodes (clone-max), but a group runs on all of its nodes. "+
			"Ban it from the others", instances, u.nodes.count())
	case b.Promotable && !mirrored && u.nodes != b.allowed && instances > u.nodes.count():
		t.log.remark(b.Element, b, "no standby runs on %s, where it must not be promoted", t.nodes.say(b.allowed.without(u.nodes)))
	case !b.everywhere && !b.Promotable && b.Kind == cib.Clone:
		t.log.remark(b.Element, b, "it can have only one instance, so it becomes an ordinary resource")
	}
}

func isMirror(m *member) bool { return m.kind == mirror }

// byScore returns a unit's nodes, the best first. Of equal ones, that with the least load is first, as in Pacemaker.
func byScore(u *unit, load []int) []int {
	nodes := u.nodes.list()
	slices.SortStableFunc(nodes, func(a, b int) int {
		if u.scores[a] != u.scores[b] || load == nil {
			return cmp.Compare(u.scores[b], u.scores[a])
		}
		return cmp.Compare(load[a], load[b])
	})
	return nodes
}
