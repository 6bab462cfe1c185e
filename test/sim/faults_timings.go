package sim

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// order sends a command to the leader, if there is one.
func (w *world) order(c *state.Command) bool {
	n := w.leaderNode()
	if n != nil {
		w.ops.give(n.m.agent, c, func(string) {})
	}
	return n != nil
}

func (w *world) redefine(d *cluster.Definition) bool {
	return len(d.Validate()) == 0 && w.order(&state.Command{SetDefinition: &state.SetDefinition{Base: w.newest.DefinitionVersion, Definition: d}})
}

func tolerate(w *world, t time.Duration) bool {
	d := w.newest.Definition.Clone()
	d.Settings.Tolerance = t
	return w.redefine(d)
}

// abandon does the worst that a node can do with its last lease: nothing, until its watchdog fires.
func abandon(w *world, n *node) {
	w.sever([]*node{n}, w.others(n), true, 25*time.Second)
	w.stop(25*time.Second, n.m.agentP, n.m.deadmanProc())
}

// fillQueues delays everything that the nodes send, and loses nothing.
func fillQueues(w *world, nodes []*node, delay, length time.Duration) bool {
	for _, n := range nodes {
		n.queue = delay
		w.after(length, "empty queue", func() { n.queue = 0 })
	}
	return true
}

// hangUnderLateGrants leaves a node to its watchdog after it has petted for a grant that was long on its way back. Only
// that part of a delay lies after the moment from which the leader counts.
func hangUnderLateGrants(w *world) bool {
	n, leader := w.holderNode(), w.leaderNode()
	if leader == nil || leader == n || w.now < w.busyUntil {
		return false
	}
	w.busyUntil = w.now + 35*time.Second
	delay := w.fbetween(time.Second, 3*time.Second)
	n.slowAnswers = delay
	w.after(2*time.Second, "cut", func() {
		n.slowAnswers = 0
		w.sever([]*node{n}, w.others(n), true, delay)
		w.after(delay, "abandon", func() { abandon(w, n) })
	})
	return true
}

func stallAll(w *world, d time.Duration) bool {
	for _, n := range w.nodes {
		if a := n.current(); a != nil && !a.s.hung {
			a.s.hang(d)
		}
	}
	return true
}

// abandonAfterRestart makes the node fail soon after its next daemon has connected, while that daemon's first fact is
// delayed.
func abandonAfterRestart(w *world, n *node) {
	w.set(n, "connected", 5*time.Second, func() {
		n.late["report"] = 20 * time.Second
		w.after(w.fbetween(300*time.Millisecond, 1500*time.Millisecond), "abandon", func() { abandon(w, n) })
	})
}

// lateShortFact has a node shorten its lease, and delivers a copy of that fact after it has lengthened the lease again.
func lateShortFact(w *world) bool {
	n := w.holderNode()
	if w.now < w.busyUntil || !tolerate(w, 20*time.Second) {
		return false
	}
	w.busyUntil = w.now + 35*time.Second
	w.after(2*time.Second, "shorten", func() {
		tolerate(w, 3*time.Second)
		w.set(n, "shorter fact", 4*time.Second, func() {
			n.again["report"] = 3 * time.Second
			w.after(500*time.Millisecond, "lengthen", func() { tolerate(w, 20*time.Second) })
			w.after(2900*time.Millisecond, "abandon", func() { abandon(w, n) })
		})
	})
	return true
}

// migration moves the machine to another host, and it is silent meanwhile. Its switch reports it as off until the
// operator has corrected the fence device and ended the migration.
func migration(w *world) bool {
	n := w.holderNode()
	m, silent := n.m, w.longer()
	w.after(3*time.Second, "migrate", func() {
		n.migrated = m
		w.sever([]*node{n}, w.others(n), true, silent)
	})
	w.after(6*time.Second+silent, "migrated", func() {
		n.migrated = nil
		w.order(&state.Command{Migrate: &state.Migrate{Node: n.name, End: "it is done"}})
	})
	return w.order(&state.Command{Migrate: &state.Migrate{Node: n.name}})
}

// moved reports whether the node's switch points at a host that the machine has left. That happens only for a machine
// whose watchdog works, because the cluster believes the switch once the lease is over.
func (n *node) moved() bool {
	x := n.w.newest.Node(n.name)
	return n.migrated == n.m && x.Migration != nil && n.class == lease.Independent && x.Armed != nil && x.Armed.TimeProves()
}
