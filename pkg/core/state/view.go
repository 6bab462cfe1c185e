package state

import (
	"sort"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Node returns a node, or nil if it is not defined.
func (s *State) Node(name string) *Node { return s.Nodes[name] }

// Group returns a group, or nil if it is not defined.
func (s *State) Group(name string) *Group { return s.Groups[name] }

// Instance returns a group's instance on a node. For convenience it never returns nil; an untouched instance is
// OFFLINE.
func (s *State) Instance(group, node string) Instance {
	if g := s.Groups[group]; g != nil {
		if i := g.Instances[node]; i != nil {
			return *i
		}
	}
	return Instance{State: Offline}
}

// Current reports whether incarnation is the node's newest and is alive or only silent, so that the log still accepts
// its reports.
func (s *State) Current(node string, incarnation uint64) bool {
	n := s.Nodes[node]
	return n != nil && incarnation > 0 && n.Incarnation == incarnation && n.Dead == nil
}

// Holds returns the list for a grant: all groups that the incarnation may hold, sorted by name. Instances being
// released, and those whose release has failed, may only be stopped. UNMANAGED ones are outside the lease and not
// listed.
func (s *State) Holds(node string, incarnation uint64) []lease.Held {
	if !s.Current(node, incarnation) {
		return nil
	}
	var out []lease.Held
	for name, g := range s.Groups {
		i := g.Instances[node]
		if i == nil || !i.Held || i.Incarnation != incarnation || i.State == Unmanaged {
			continue
		}
		only := i.State == Releasing || i.State == Error || i.State == Unknown
		out = append(out, lease.Held{Group: name, Generation: i.Generation, Releasing: only, Waits: s.startWaits(name)})
	}
	sort.Slice(out, func(a, b int) bool { return out[a].Group < out[b].Group })
	return out
}

// RunsOutside lists the groups that the incarnation holds outside every lease: UNMANAGED, or managed again and not adopted yet. Its death
// does not free them, unless the proof says that the machine has ended, and its successor within the same boot leaves them running.
func (s *State) RunsOutside(node string, incarnation uint64) []string {
	var out []string
	for _, name := range s.GroupNames() {
		if !s.definition(name).Has(node) || s.Groups[name] == nil {
			continue
		}
		if i := s.Groups[name].Instances[node]; i != nil && i.Held && i.Incarnation == incarnation && (i.State == Unmanaged || i.Outside) {
			out = append(out, name)
		}
	}
	return out
}

// Holder returns the node that holds an exclusive group, and its instance. It returns "" and nil if the group is free.
func (g *Group) Holder() (string, *Instance) {
	found := ""
	for node, i := range g.Instances {
		if i.Held && (found == "" || node < found) {
			found = node
		}
	}
	if found == "" {
		return "", nil
	}
	return found, g.Instances[found]
}

// Based returns the base that an Acquire of the group on the node must name: the group's generation or, for a
// concurrent group, the instance's.
func (s *State) Based(group, node string) uint64 {
	g := s.Groups[group]
	if g == nil {
		return 0
	}
	if d := s.definition(group); d != nil && d.Concurrent() {
		return s.Instance(group, node).Generation
	}
	return g.Generation
}

// Shown is an instance as status shows it: UNKNOWN where it is held on a silent or superseded incarnation.
type Shown struct {
	State    InstanceState `json:"state"`
	DueTo    DueTo         `json:"due_to,omitempty"`
	Sentence string        `json:"sentence,omitempty"`
	Failed   bool          `json:"failed,omitempty"`
}

// Shown returns the group's displayed status on the node.
func (s *State) Shown(group, node string) Shown {
	i := s.Instance(group, node)
	out := Shown{State: i.State, DueTo: i.DueTo, Sentence: i.Sentence, Failed: i.Failed}
	n := s.Nodes[node]
	if n == nil || !i.Held {
		return out
	}
	switch {
	case n.Lost != nil && n.Dead == nil:
		out.State, out.Sentence = Unknown, "node "+node+" does not answer: "+n.Lost.Sentence
	case n.lostItsDisks() && i.State != Unmanaged:
		out.State, out.Sentence = Unknown, "node "+node+" may still run it, and taking disks away does not free this group. "+
			"If you know that the node is off: clmgr confirm node_down "+node
	case i.State != Unmanaged && (i.Incarnation != n.Incarnation || s.Concerns.ChecksAtBoot(group, node)):
		out.State, out.Sentence = Unknown, "it ran on node "+node+" before the node's last boot, and the node has not yet confirmed that it is stopped"
	}
	return out
}

// NodeNames lists the members in the definition's order.
func (s *State) NodeNames() []string {
	if s.Definition == nil {
		return nil
	}
	out := make([]string, 0, len(s.Definition.Nodes))
	for i := range s.Definition.Nodes {
		out = append(out, s.Definition.Nodes[i].Name)
	}
	return out
}

// GroupNames lists the groups in the definition's order.
func (s *State) GroupNames() []string {
	if s.Definition == nil {
		return nil
	}
	out := make([]string, 0, len(s.Definition.ResourceGroups))
	for i := range s.Definition.ResourceGroups {
		out = append(out, s.Definition.ResourceGroups[i].Name)
	}
	return out
}

func (s *State) definition(group string) *cluster.ResourceGroup {
	if s.Definition == nil {
		return nil
	}
	return s.Definition.Group(group)
}

// Applied reports whether a command of this id was applied, as far back as the log remembers.
func (s *State) Applied(id string) bool {
	_, ok := s.appliedBefore(id)
	return ok
}
