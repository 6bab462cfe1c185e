package agent

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/agent/addresses"
	"github.com/holdfast-ha/holdfast/pkg/agent/nics"
	"github.com/holdfast-ha/holdfast/pkg/agent/recovery"
	"github.com/holdfast-ha/holdfast/pkg/agent/voter"
	"github.com/holdfast-ha/holdfast/pkg/state"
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
	return voter.Run(ctx, o, voter.Needs{Friends: addresses.Read, Source: nics.OwnSource,
		Epoch: recovery.ReadEpoch,
		Remember: func(from string, question []byte, view *state.State, unapplied func(func([]byte)) error) ([]byte, error) {
			return recovery.AnswerMemory(from, question, view, unapplied, false)
		},
		Standing: func(index, term uint64) any { return recovery.Standing{Index: index, Term: term} }})
}
