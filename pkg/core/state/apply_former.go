package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// reportFormer frees one group that an earlier boot of the reporting node held, because the current boot has found it
// stopped.
//
// This is the boot proof (ProofBoot) for one group instead of all. The machine has rebooted, so nothing from the
// earlier boot still runs, and the node has probed this group for anything that the current boot activated by itself (a
// mount in /etc/fstab). A group that cannot be confirmed stopped therefore stays held without blocking the others. The
// report counts only while the reporter is the node's newest incarnation, and only for the instance that it names. Like
// every boot proof, it proves nothing where the platform may run a second copy of the node.
func (t *tx) reportFormer(d *cluster.ResourceGroup, c *Report, n *Node, i *Instance) {
	cannot := "node " + c.Node + " cannot free group " + d.Name + " of its earlier boot: "
	switch {
	case c.Outcome != OutcomeFoundStopped:
		t.refuse("%sthe outcome %s says nothing of it", cannot, c.Outcome)
	case i == nil || !i.Held || i.Incarnation != c.Former || i.Generation != c.Generation:
		t.refuse("%sincarnation %d does not hold generation %d there", cannot, c.Former, c.Generation)
	case !slices.ContainsFunc(n.Former, func(f Former) bool { return f.Incarnation == c.Former }):
		t.refuse("%sincarnation %d is not of an earlier boot", cannot, c.Former)
	case t.s.Definition.Node(c.Node).PlatformRestart:
		t.refuse("%sthe platform may run a second copy of the node", cannot)
	case c.Applied < i.GrownAt:
		t.refuse("%sit does not know what the group was given at index %d", cannot, i.GrownAt)
	default:
		t.freeOne(d, c.Node, c.Former, ProofBoot, "the node has booted again and found the group stopped")
		w := t.instance(d.Name, c.Node)
		w.Changes, w.GrownAt = nil, 0
		t.dropFormers()
		t.formerOver(c.Node, c.Former)
		t.stopped(c.Node)
	}
}

// formerOver forgets an earlier incarnation that holds nothing any more.
func (t *tx) formerOver(node string, incarnation uint64) {
	if t.s.incarnationHolds(node, incarnation) {
		return
	}
	w := t.node(node)
	w.Former = slices.DeleteFunc(slices.Clone(w.Former), func(f Former) bool { return f.Incarnation == incarnation })
}
