package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A power switch also says "off" of a machine that runs somewhere else: after a restart on another host, or if its plug
// is wrong. So its "off" is a proof only of a boot that it has reported as on.
//
// This only takes proofs away, so it cannot give a group two holders. The leader obeys it, and Apply does not check it,
// because the log also has the proofs of releases that did not ask.

// SeenOn records that a power switch has reported a boot of a node as on.
type SeenOn struct {
	Device string `json:"device"`
	Node   string `json:"node"`
	// BootID and Version, which is the definition's, are as the log had them before the device was asked.
	BootID  string `json:"boot_id"`
	Version uint64 `json:"version"`
}

// NewSeenOn returns the command to commit if the device, when it is asked after this state, answers "on". It returns
// nil if the log needs no such answer, or cannot take it.
func (s *State) NewSeenOn(d *cluster.FenceDevice, node string) *Command {
	n := s.Nodes[node]
	if n == nil || n.Incarnation == 0 || n.Migration != nil || d.Storage || !d.Switches() || slices.Contains(n.SeenOnBy, d.Name) ||
		s.FenceChecks[d.Name].FalseOff() || !s.Upgraded() {
		return nil
	}
	return &Command{SeenOn: &SeenOn{Device: d.Name, Node: node, BootID: n.BootID, Version: s.DefinitionVersion}}
}

// DoubtsOff returns why the "off" of a power switch does not show that the node is off, or "" if it does.
func (s *State) DoubtsOff(device, node string) string {
	switch n := s.Nodes[node]; {
	case s.FenceChecks[device].FalseOff():
		return "has called a running node off"
	case n != nil && n.Unaccounted != nil: // the log may have forgotten a boot
		return "has not reported node " + node + " as on since the cluster started"
	case n != nil && slices.Contains(n.SeenOnBy, device), !s.Upgraded(): // a member of the last release keeps the answers out of the log
		return ""
	}
	return "has not reported node " + node + " as on since that node booted or migrated"
}

func applySeenOn(t *tx, c *SeenOn) {
	switch n := t.s.Nodes[c.Node]; {
	case n == nil || n.BootID != c.BootID || n.Migration != nil:
		t.refuse("fence device %s was asked before node %s booted or began to migrate", c.Device, c.Node)
	case c.Version != t.s.DefinitionVersion:
		t.refuse("fence device %s was asked before the definition changed", c.Device)
	case !slices.Contains(n.SeenOnBy, c.Device):
		t.node(c.Node).SeenOnBy = withSorted(n.SeenOnBy, c.Device)
	}
}

// forgetSeenOn takes back the answers for which void returns true.
func forgetSeenOn(t *tx, void func(device, node string) bool) {
	for _, node := range t.s.NodeNames() {
		for _, device := range t.s.Nodes[node].SeenOnBy {
			if void(device, node) {
				w := t.node(node)
				w.SeenOnBy = without(w.SeenOnBy, device)
			}
		}
	}
}

// fitSeenOn keeps an answer only while its device asks the same about the same machine.
func fitSeenOn(t *tx, old, d *cluster.Definition) {
	forgetSeenOn(t, func(device, node string) bool {
		was, now := old.FenceDevice(device), d.FenceDevice(device)
		return was == nil || now == nil || !slices.Contains(now.Nodes, node) || !sameText(questionOf(was, node), questionOf(now, node))
	})
}

func questionOf(d *cluster.FenceDevice, node string) cluster.FenceDevice {
	return cluster.FenceDevice{Agent: d.Agent, Params: d.Params, Plugs: map[string]string{node: d.Plugs[node]}, Storage: d.Storage}
}
