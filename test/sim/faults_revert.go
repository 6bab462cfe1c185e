package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
)

// Members go back to images of their whole disks. A revert is a crash, and a boot on the old disk.

// revertFaults are drawn only in runs with reverts.
var revertFaults = []string{"revert", "revert", "revert and cut", "revert one by one", "forget a takeover", "forget a move", "forget a move, and cut",
	"revert behind a leader", "revert behind a start", "revert behind a pause"}

// An image has the disks of all members at one moment.
type image struct {
	disks map[*node]disk
}

func (d disk) clone() disk {
	d.raft.log, d.tombstones, d.full = slices.Clip(d.raft.log), maps.Clone(d.tombstones), false
	return d
}

func (w *world) members() (all []*node) {
	for _, name := range w.servers {
		all = append(all, w.byName[name])
	}
	return all
}

func (w *world) membersBut(spared ...*node) []*node {
	return slices.DeleteFunc(w.members(), func(n *node) bool { return slices.Contains(spared, n) })
}

// takeImage returns nil while the members differ on who votes.
func (w *world) takeImage() *image {
	m := &image{disks: map[*node]disk{}}
	for _, n := range w.members() {
		if e := n.disk.raft.configuration(); e != nil && e != w.configuration {
			return nil
		}
		m.disks[n] = n.disk.clone()
	}
	w.images = append(w.images, m)
	return m
}

func (w *world) takeImages() {
	if !w.calm {
		w.takeImage()
		w.after(w.between(time.Millisecond, 3*time.Second), "image", w.takeImages)
	}
}

// revert restores members from an image, unless the voters have changed since. The machines boot within the given time.
func (w *world) revert(from *image, within time.Duration, members ...*node) bool {
	if w.calm || !slices.Contains(w.images, from) {
		return false
	}
	for _, n := range members {
		w.reverted++
		w.stats.Reverts++
		if n == w.volume && w.host != nil {
			w.host.killVoter()
		} else if m := n.m; n != w.volume {
			crash(n)
			w.after(max(0, m.quiet-w.now)+w.fbetween(50*time.Millisecond, within), "boot", func() { w.bootIfOff(n, m) })
		}
		n.disk = from.disks[n].clone()
		n.disk.replaced = w.fr.IntN(4) == 0
		w.note("REVERT", n.name, "to entry %d, term %d", len(n.disk.raft.log), n.disk.raft.term)
	}
	return true
}

// someImage prefers recent ones, whose leases may still run.
func (w *world) someImage() *image {
	return w.images[len(w.images)-1-w.fr.IntN(min(len(w.images), draw.Pick(w.fr, 2, 6, 1000)))]
}

// revertSome reverts any set of members, to one moment or each to its own.
func revertSome(w *world) bool {
	if len(w.images) == 0 || !w.disturbed && !w.alone(12*time.Second) {
		return false
	}
	members, from, together := w.members(), w.someImage(), w.fr.IntN(2) == 0
	w.fr.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	count := draw.Pick(w.fr, 1+w.fr.IntN(len(members)), max(1, len(members)-1))
	for _, n := range members[:count] {
		w.revert(from, draw.Pick(w.fr, 500*time.Millisecond, 5*time.Second), n)
		if !together {
			from = w.someImage()
		}
	}
	w.spared = nil
	for _, n := range members[count:] {
		w.spared = append(w.spared, n.current())
	}
	return true
}

// alone reports whether no other attack of several steps is under way, and keeps the next ones away for that long.
func (w *world) alone(d time.Duration) bool {
	if w.now < w.busyUntil {
		return false
	}
	w.busyUntil = w.now + d
	return true
}

func (w *world) isolate(n *node, d time.Duration) (heal func()) {
	return w.sever([]*node{n}, w.others(n), true, d)
}

// revertAndCut reverts all members but a holder, which cannot tell them what they have forgotten.
func revertAndCut(w *world) bool {
	n := w.holderNode()
	if len(w.images) == 0 || !w.alone(8*time.Second) {
		return false
	}
	w.isolate(n, w.longer())
	return w.revert(w.someImage(), time.Second, w.membersBut(n)...)
}

// revertOneByOne reverts the last member when the others have just asked it how far its log goes.
func revertOneByOne(w *world) bool {
	last := w.someNode()
	if len(w.images) == 0 || !w.alone(8*time.Second) {
		return false
	}
	from := w.someImage()
	w.after(w.fbetween(300*time.Millisecond, 1500*time.Millisecond), "revert", func() { w.revert(from, time.Second, last) })
	return w.revert(from, 300*time.Millisecond, w.membersBut(last)...)
}

// gather asks for all groups to be moved to the node.
func (w *world) gather(n *node) {
	for _, group := range w.newest.GroupNames() {
		w.order(&state.Command{MoveGroup: &state.MoveGroup{Group: group, Node: n.name, Anew: true}})
	}
}

// standby returns a node that can take groups, other than the given ones, or nil.
func (w *world) standby(not ...*node) *node {
	list := slices.DeleteFunc(w.membersBut(not...), func(n *node) bool { return n.witness })
	if len(list) == 0 {
		return nil
	}
	return draw.Pick(w.fr, list...)
}

// forgetTakeover lets a holder fail. Once another node has taken over, all but that one go back to the time before, and
// boot cut off from it.
func forgetTakeover(w *world) bool {
	n := w.holderNode()
	if !n.m.up || !w.alone(20*time.Second) {
		return false
	}
	from, d := w.takeImage(), w.fbetween(8*time.Second, 12*time.Second)
	n.offUntil = max(n.offUntil, w.now+d)
	w.after(d, "revert", func() {
		heir := w.holderNode()
		w.isolate(heir, 10*time.Second)
		w.revert(from, time.Second, w.membersBut(heir)...)
	})
	return crash(n)
}

// forgetMove returns a fault that moves the groups, and then reverts all but their new holder, which has the trouble.
func forgetMove(trouble func(*world, *node)) func(*world) bool {
	return func(w *world) bool {
		heir := w.standby(w.holderNode())
		if heir == nil || !w.alone(10*time.Second) {
			return false
		}
		from := w.takeImage()
		w.gather(heir)
		w.after(w.fbetween(500*time.Millisecond, 3*time.Second), "revert", func() {
			trouble(w, heir)
			w.revert(from, 500*time.Millisecond, w.membersBut(heir)...)
		})
		return true
	}
}

func pauseAgent(w *world, n *node) { w.stop(w.fbetween(2*time.Second, 5*time.Second), n.m.agentP) }
func cutOff(w *world, n *node)     { w.isolate(n, w.fbetween(3*time.Second, 10*time.Second)) }

// revertBehindLeader gives a deposed leader, which has noticed nothing, a majority that has forgotten its successor.
func revertBehindLeader(w *world) bool {
	l := w.leaderNode()
	first := w.standby(l)
	heir := w.standby(l, first)
	if l == nil || heir == nil || !w.alone(16*time.Second) {
		return false
	}
	w.gather(first)
	w.after(1500*time.Millisecond, "cut", func() {
		from, heal := w.takeImage(), w.isolate(l, 10*time.Second)
		w.sticky = !w.calm
		w.after(12*time.Second, "leaders notice", func() { w.sticky = false })
		w.after(3*time.Second, "move", func() { w.gather(heir) })
		w.after(4500*time.Millisecond, "revert", func() {
			heal()
			w.isolate(heir, 8*time.Second)
			w.revert(from, 200*time.Millisecond, w.membersBut(l, heir)...)
		})
	})
	return true
}

// revertBehindStart cuts a node off when it has been given a group, which then goes to another. The node comes back to a
// majority that knows only the first of these decisions.
func revertBehindStart(w *world) bool {
	n := w.standby(w.holderNode())
	if n == nil || !w.alone(14*time.Second) {
		return false
	}
	w.set(n, "acquire", 2*time.Second, func() {
		heal := w.isolate(n, 12*time.Second)
		w.after(5*time.Millisecond, "image", func() {
			from := w.takeImage()
			w.after(w.fbetween(3*time.Second, 9*time.Second), "revert", func() {
				heir := w.holderNode()
				heal()
				w.isolate(heir, 8*time.Second)
				w.revert(from, 200*time.Millisecond, w.membersBut(n, heir)...)
			})
		})
	})
	w.gather(n)
	return true
}

// revertBehindPause restores the volume while a node stands still, whose marks therefore reveal nothing.
func revertBehindPause(w *world) bool {
	if w.host == nil || !w.alone(14*time.Second) {
		return false
	}
	n := w.standby(w.host.n)
	for _, group := range w.newest.GroupNames() {
		w.order(&state.Command{OfflineGroup: &state.OfflineGroup{Group: group}})
	}
	w.after(1500*time.Millisecond, "pause", func() {
		from, d := w.takeImage(), w.fbetween(4*time.Second, 6*time.Second)
		w.stop(d, n.m.agentP, n.m.voterProc())
		w.isolate(n, d+8*time.Second)
		w.after(3*time.Second, "online", func() {
			for _, group := range w.newest.GroupNames() {
				w.order(&state.Command{OnlineGroup: &state.OnlineGroup{Group: group, Anew: true}})
			}
		})
		w.after(d-time.Millisecond, "revert", func() { w.revert(from, time.Second, w.volume) })
	})
	return true
}

// withinLimits makes a definition fit for reverts. The old log must know how long a lease can last, and that it ends.
func withinLimits(d *cluster.Definition) {
	d.Settings.DeadmanMode = "a"
	for i := range d.Nodes {
		d.Nodes[i].PlatformRestart = false
	}
}

// beyondLimits reports whether a log that has forgotten the command could no longer keep a group from running twice.
func (w *world) beyondLimits(c *state.Command) bool {
	retimes := func(d *cluster.Definition) bool {
		return d != nil && (d.Settings.Profile != w.def0.Settings.Profile || d.Settings.DeadmanMode != w.def0.Settings.DeadmanMode ||
			d.Settings.Tolerance != w.def0.Settings.Tolerance || len(d.FenceDevices) != len(w.def0.FenceDevices))
	}
	return c.UnmanageGroup != nil || c.NodeServices != nil && c.NodeServices.Stop == state.StopUnmanage || c.NewEpoch != nil || c.Migrate != nil ||
		c.SetDefinition != nil && retimes(c.SetDefinition.Definition) || c.Stage != nil && retimes(c.Stage.Definition)
}
