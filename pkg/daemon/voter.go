package daemon

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/recovery"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/interfaces"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// RunVoter runs until the context is done, the claim ends, the voter is handed over, or the agent is gone.
func RunVoter(ctx context.Context, o voter.Options) error {
	return voter.Run(ctx, o, voter.Needs{Friends: base.ReadAddresses, Source: interfaces.OwnSource,
		Epoch: recovery.ReadEpoch,
		Remember: func(from string, question []byte, view *state.State, log *consensus.Voter) ([]byte, error) {
			if log == nil {
				return recovery.AnswerMemory(from, question, view, nil, false)
			}
			return recovery.AnswerMemory(from, question, view, log, false)
		},
		Continues: func(view *state.State, log *consensus.Voter, snapshot []byte) bool {
			return recovery.Continues(view, log, snapshot)
		},
		KeepLost: func(dir string, view *state.State, log *consensus.Voter) error {
			return recovery.KeepLost(dir, true, view, log)
		},
		Standing: func(index, term uint64) any { return recovery.Standing{Index: index, Term: term} }})
}
