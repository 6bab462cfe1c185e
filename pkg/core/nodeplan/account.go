package nodeplan

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Account returns what the node must tell the log of a new era about itself, or nil if it owes nothing now. asked is
// Grant.Account of the last grant by mail, or 0; an isolated node has no other way to learn that it owes one. Call it
// only while the deadman's state is known.
//
// It rests on what the node has started and not stopped, or is entitled to start. What a probe finds adds no group: no
// forgotten lease covers foreign resources, and they would not have held up a start on any other day.
func Account(v *state.State, node string, grant *lease.Grant, asked uint64, local LocalView) *state.Account {
	if v.Nodes[node] == nil || asked == 0 && !awaited(v, node) {
		return nil
	}
	c := &state.Account{Node: node, Era: v.Era, Arming: local.Arming}
	if asked != 0 {
		c.Era, c.Isolated = asked, true
	}
	for _, name := range v.GroupNames() {
		g, inst := local.Groups[name], v.Instance(name, node)
		mine := inst.Held && inst.Incarnation == local.Incarnation
		// An isolated node's copy of the log never shows its release. The tombstone is what backs that release too.
		released := c.Isolated && g.Seen == SeenStopped && g.Tombstone >= inst.Generation
		if mine && !released || g.Unstopped || g.Started != 0 ||
			grant != nil && slices.ContainsFunc(grant.Hold, func(h lease.Held) bool { return h.Group == name && h.Generation > g.Tombstone }) {
			c.Runs = append(c.Runs, name)
		}
		if mine && g.Tombstone < inst.Generation && (g.Started == inst.Generation || g.Seen == SeenRunning) {
			c.Serves = append(c.Serves, name)
		}
	}
	for _, g := range local.Groups {
		c.Generation = max(c.Generation, g.Tombstone)
	}
	if c.Era == v.Era && !v.Learns(c) { // a request by mail outlasts the cut, until the next grant
		return nil
	}
	return c
}

// Started reports whether this process runs a group, or works on one.
func (v *LocalView) Started() bool {
	for _, g := range v.Groups {
		if g.Started != 0 || g.Busy != Idle {
			return true
		}
	}
	return false
}

// awaited reports whether the log waits for the node's account.
func awaited(v *state.State, node string) bool {
	n := v.Nodes[node]
	return n != nil && (n.Unaccounted != nil || v.AwaitsWord(node))
}
