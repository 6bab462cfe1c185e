package state

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The proof by disks (pkg/daemon/failover/fencing/doc.go). Its node may still run, so it frees only groups that can do
// nothing without the disks that were taken. The others count as running outside the lease, and wait for a strong
// proof.

// EventDiskTrial records the result of a trial of spare disks.
const EventDiskTrial = "disk_trial"

// DiskTrial is the result of a trial of spare disks. It replaces the last one.
type DiskTrial struct {
	By    string   `json:"by"`              // the node that ran it
	Nodes []string `json:"nodes,omitempty"` // those that could not write; empty if the trial failed
}

func (t *tx) diskTrial(c *DiskTrial) {
	var passed map[string]string
	for _, name := range c.Nodes {
		n := t.s.Nodes[name]
		if n == nil {
			t.refuse("there is no node %s in the definition", name)
			return
		}
		passed = copyMap(passed)
		passed[name] = n.RaftID
	}
	t.s.Preemptible = passed
	if passed == nil {
		t.event(EventDiskTrial, c.By, "", "the trial of spare disks has failed, so no disks are taken from a silent node")
		return
	}
	t.event(EventDiskTrial, c.By, "", "a trial has shown that %s cannot write to a disk that was taken", strings.Join(c.Nodes, " and "))
}

// PassedDiskTrial reports whether this installation of the node has passed the last trial of spare disks.
func (s *State) PassedDiskTrial(node string) bool {
	id, passed := s.Preemptible[node]
	return passed && s.Nodes[node] != nil && s.Nodes[node].RaftID == id
}

// FreedByDisks lists the groups that taking the node's disks would free now.
//
// A group must be online. A start under a proof takes disks itself, so a node that wakes up in the middle of one could
// take them back; nothing that runs later does.
func (s *State) FreedByDisks(node string) []string {
	d, n := s.Definition, s.Nodes[node]
	if d == nil || !d.Settings.TakeDisks || !s.PassedDiskTrial(node) || n.Dead != nil || n.Forced || n.Armed == nil ||
		n.Armed.Mode != lease.ModeReset || n.Armed.Class != lease.Process || len(d.StorageFencesOf(node)) > 0 {
		return nil
	}
	var out []string
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		inst := s.Instance(g.Name, node)
		if inst.Held && inst.Incarnation == n.Incarnation && inst.State == Online && !inst.Outside && len(inst.Changes) == 0 && d.OnVolumeGroupsOnly(g) {
			out = append(out, g.Name)
		}
	}
	return out
}

// disksProofFails returns why a proof by disks is invalid, or "".
func (s *State) disksProofFails(c *Proof, n *Node) string {
	freed := s.FreedByDisks(c.Node)
	switch {
	case c.Incarnation != n.Incarnation || n.Lost == nil:
		return "disks are taken only from the newest incarnation, while it is silent"
	case c.Time == nil || c.Disks == "" || len(c.Groups) == 0:
		return "it does not say when and which disks were taken"
	case slices.ContainsFunc(c.Groups, func(g string) bool { return !slices.Contains(freed, g) }):
		return "taking its disks does not free " + strings.Join(c.Groups, " and ")
	}
	if err := c.Time.Check(n.Armed.Assumed()); err != nil {
		return err.Error()
	}
	return ""
}

func (t *tx) dieWithoutDisks(c *Proof) {
	for _, name := range t.s.GroupNames() {
		if i := t.s.Instance(name, c.Node); i.Held && i.Incarnation == c.Incarnation && !slices.Contains(c.Groups, name) {
			t.instance(name, c.Node).Outside = true
		}
	}
	t.die(c.Node, c.Incarnation, c.Kind, c.Sentence)
	t.node(c.Node).Dead.Groups = slices.Clone(c.Groups)
}

func (n *Node) lostItsDisks() bool { return n != nil && n.Dead != nil && n.Dead.Kind == ProofDisks }

// DisksTakenFrom returns a node that may still run and from which the group's disks were taken, or "".
func (s *State) DisksTakenFrom(group string) string {
	for _, name := range s.NodeNames() {
		if n := s.Nodes[name]; n.lostItsDisks() && slices.Contains(n.Dead.Groups, group) {
			return name
		}
	}
	return ""
}

// takenDisksInUse returns why a definition must wait, or "". A change of a group or of its volume groups may release
// them, and with them the reservations that keep a node out which may still run.
func (s *State) takenDisksInUse(d *cluster.Definition) string {
	for _, name := range s.GroupNames() {
		lost := s.DisksTakenFrom(name)
		if lost == "" || len(heldNodes(s.Groups[name])) == 0 {
			continue
		}
		old := s.Definition.Group(name)
		if !sameText(old, d.Group(name)) || slices.ContainsFunc(old.VolumeGroups, func(v string) bool { return !sameText(s.Definition.VolumeGroup(v), d.VolumeGroup(v)) }) {
			return "group " + name + " and its volume groups cannot be changed, because node " + lost + " may only hang, and could then write to " +
				"the disks again. Make sure that " + lost + " is off, then run: clmgr confirm node_down " + lost
		}
	}
	return ""
}
