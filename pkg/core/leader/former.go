package leader

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// formerProofs proposes the end of the earlier boots of a node that was switched off.
//
// An earlier boot keeps a group that the next one cannot find stopped, because the machine may have started it by
// itself. Nothing of that is left once the power is off. The end of a lease does not show this: a deadman does not reset
// a node for what the cluster has not started there. Nor does a power switch where the platform may run a second copy.
func (d *Duties) formerProofs(l Look, n *state.Node) (out []Proposal) {
	if n.Dead.Kind != state.ProofFenced || l.View.Definition.Node(n.Name).PlatformRestart {
		return nil
	}
	for _, f := range n.Former {
		s := lease.Subject{Node: n.Name, Incarnation: f.Incarnation}
		out = append(out, d.doom(s, state.Proof{Kind: state.ProofFenced, Sentence: n.Dead.Sentence}))
	}
	return out
}
