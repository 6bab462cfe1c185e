package fenceagent

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// doubtful rejects a success that proves nothing.
//
// fence_lpar (fence-agents 4.12) recognises four states in which a partition runs, and treats every other state as off.
// It then answers "Already OFF" and switches nothing. According to the HMC's own help, a partition in the state "Error"
// or "Migrating - Running" is running, and one that is "Not Available" is on a server that the HMC has lost contact
// with. If that answer counted as a proof, two nodes could hold one group. If the agent switched the partition off
// itself, the HMC accepted the command, and that is a proof.
func doubtful(m *Metadata, d *cluster.FenceDevice, node string, out *executor.Outcome) error {
	if m.Name != "fence_lpar" || !alreadyOff(out) {
		return nil
	}
	return fmt.Errorf("device %s reports that node %s was already off: %w. fence_lpar reports the same for a partition that is migrating, that is in the "+
		"state Error, or whose server the HMC cannot reach. Check the partition's state on the HMC. If it is Not Activated, run: clmgr confirm node_down %s. "+
		"The agent fence_hmc, which comes with Holdfast, can tell these states apart", d.Name, node, ErrUnknown, node)
}
