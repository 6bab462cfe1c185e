package daemon

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/addresses"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/recovery"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/interfaces"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// The types of the repository voter's process, for the program that starts it.
type (
	// VoterOptions say which volume the process serves, and for which node.
	VoterOptions = voter.Options
	// VoterReport is the process's report to the daemon.
	VoterReport = voter.Report
	// VoterProc is the running process.
	VoterProc = voter.Proc
)

// RunVoter runs until the context is done, the claim ends, the voter is handed over, or the agent is gone.
func RunVoter(ctx context.Context, o VoterOptions) error {
	return voter.Run(ctx, o, voter.Needs{Friends: addresses.Read, Source: interfaces.OwnSource,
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
