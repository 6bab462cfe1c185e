package daemon

import (
	"context"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file simulates the failure of each node for callers who may not read the state, because it has secrets.

// keptFor bounds the age of an answer, because timers change the plan while the state stays the same.
const keptFor = 10 * time.Second

// A Simulator runs one simulation at a time and keeps its answer, so that viewers cannot keep the daemon busy.
type Simulator struct {
	turn   *semaphore.Weighted // guards the rest
	view   *state.State
	votes  *simulate.Votes
	made   time.Time
	answer api.WhatIf
}

// newSimulator returns a Simulator.
func newSimulator() *Simulator { return &Simulator{turn: semaphore.NewWeighted(1)} }

// Run answers api.CallWhatIf. The caller must not change the answer.
func (s *Simulator) Run(ctx context.Context, view *state.State, status *api.Status) (api.WhatIf, error) {
	if status.Cluster.Stale() {
		return api.WhatIf{}, api.Errorf(api.CodeUnavailable, "%s does not know the present state, so it cannot foretell anything; see clmgr status", status.Cluster.LocalNode)
	}
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return api.WhatIf{}, api.Errorf(api.CodeBusy, "another simulation still runs on this node; try again later")
	}
	defer s.turn.Release(1)
	votes := simulate.VotesOf(status)
	if votes != nil && slices.ContainsFunc(view.Concerns, func(r concern.Raised) bool {
		return r.Code == problem.VolumeUnreached.Code && r.Object == votes.Bridge
	}) {
		votes.RepositoryAnswers = false // no node could take over the volume's vote, whichever fails
	}
	if s.view == view && reflect.DeepEqual(s.votes, votes) && time.Since(s.made) < keptFor {
		return s.answer, nil
	}
	losses, err := simulate.Effects(view, time.Now().UTC(), votes)
	if err != nil {
		return api.WhatIf{}, err
	}
	out := api.WhatIf{Losses: []api.Loss{}}
	for _, l := range losses {
		switch loss := (api.Loss{Node: l.Node, Group: l.Group, To: l.To, Why: l.Why, Failing: l.Failing}); {
		case l.Restarts:
			out.Restarts = append(out.Restarts, loss)
		case l.Node != "": // the others are about groups that run nowhere now
			out.Losses = append(out.Losses, loss)
		}
	}
	s.view, s.votes, s.made, s.answer = view, votes, time.Now(), out
	return out, nil
}
