package leader

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// byDisks is the last resort against a silent node without a watchdog: it returns the order to take the node's disks,
// and later the proof. The order waits until every power switch has failed, the node's deadman should have reset it,
// and it shows no sign of life. As in withoutDisks, the node gets no grant while an order runs or has succeeded. An
// order that fails after its first preempt has ended the grants for good, through the log (state.ResetNode).
func (d *Duties) byDisks(l Look, s lease.Subject, n *state.Node) (*state.Proof, []Shot) {
	groups, power := l.View.FreedByDisks(s.Node), d.attempts.at(s)
	if len(groups) == 0 || power.proof != "" {
		return nil, nil
	}
	expiry, _, expired := d.grantor.Expired(s, n.Armed.Assumed(), l.Now)
	f := d.disks.at(s)
	switch {
	case f.running:
		return nil, nil
	case f.proof != "" && expired:
		taken := slices.DeleteFunc(groups, func(g string) bool { return !slices.Contains(f.groups, g) })
		return &state.Proof{Kind: state.ProofDisks, Time: &expiry, Disks: f.proof, Groups: taken, Sentence: f.proof}, nil
	case f.proof != "":
		return nil, nil
	}
	d.grantor.Spare(s)
	levels := len(l.View.Definition.FenceLevelsOf(s.Node))
	if !expired || l.showsLife(s.Node) || power.rounds == 0 && power.next < levels || !f.due(1, l.Now) {
		return nil, nil
	}
	d.grantor.Doom(s)
	f.groups = groups
	return nil, []Shot{{Subject: s, Disks: true, Groups: groups}}
}
