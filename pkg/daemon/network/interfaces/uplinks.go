package interfaces

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

// Nobody has published what AIX says of a dead uplink. So any change away from "up" counts as a lost link, but only while
// another node can do better: a guess must not keep a group from every node.

// uplinks has the interfaces whose uplink is in doubt, by index. True means that it counts as a lost link. Once false,
// it stays so, or two nodes in doubt would give way to each other in turn.
type uplinks map[int]bool

// judge returns the event as it counts.
func (u uplinks) judge(e linux.LinkEvent) linux.LinkEvent {
	if e.Uplink == "" {
		delete(u, e.Index)
		return e
	}
	if _, known := u[e.Index]; !known {
		u[e.Index] = e.UplinkWasUp
	}
	e.Carrier = !u[e.Index]
	return e
}

// review gives the links back if no other node has its networks. It reports whether any still counts as lost.
func (u uplinks) review(view *state.State, t *nicTable) bool {
	for index, lost := range u {
		if !lost {
			continue
		}
		if slices.ContainsFunc(view.Definition.ServingNodes(), func(name string) bool {
			n := view.Node(name)
			return name != t.node && n != nil && n.Alive() && len(n.NetworksDown) == 0
		}) {
			return true
		}
		u[index] = false
		t.recordEvent(u.judge(t.links[index]))
	}
	return false
}

// doubtfulUplinks returns a concern for each of the cluster's interfaces that is in doubt.
func (t *nicTable) doubtfulUplinks() (out []concern.Concern) {
	for _, name := range slices.Sorted(maps.Keys(t.networks)) {
		for _, l := range t.links {
			if l.Uplink != "" && slices.ContainsFunc(t.networks[name].nics, func(x *nic) bool { return x.name == l.Interface }) {
				out = append(out, concern.Of(problem.UplinkUnknown.About(name).On(t.node).With("interface", l.Interface).With("status", l.Uplink)))
			}
		}
	}
	return concern.Tidy(out)
}
