package evidence

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/objection"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// A fallback is due within seconds of a node's return, but a warning that the node differs waits until an administrator
// could have changed the other node too. So the node that is to get the group compares at once, and tells all it finds.

const (
	rpcDoubts = "evidence-doubts"
	// An operator waits for the answer, and a holder describes a group only some seconds after its start.
	moveWaitsAtMost = 2 * time.Second
)

// LookBefore has the nodes look now at what speaks against an operator's steps: the holders whether a stop would lose
// data, and the next nodes how they differ.
func (e *Evidence) LookBefore(ctx context.Context, steps []concern.Step) concern.Board {
	stopping, view := map[string][]string{}, e.View()
	var moving, targets []string
	for _, s := range steps {
		stopping[s.From] = append(stopping[s.From], s.Group)
		if hasData(view.Definition, s.Group) && slices.Contains(e.alive(view), s.To) {
			moving, targets = append(moving, s.Group), append(targets, s.To)
		}
	}
	var losses concern.Board
	var both sync.WaitGroup
	both.Go(func() {
		defer e.Recover()
		losses = e.LossesOfStop(ctx, stopping)
	})
	soon, cancel := context.WithTimeout(ctx, moveWaitsAtMost)
	defer cancel()
	targets = slices.Compact(slices.Sorted(slices.Values(targets)))
	answers, silent := member.AskAll[concern.Board](soon, e.Member, targets, rpcDoubts, moving)
	both.Wait()
	for _, node := range targets {
		if losses = append(losses, answers[node]...); silent[node] != "" {
			e.Log().Info("no new comparison before a move", "node", node, "cause", silent[node])
		}
	}
	return losses
}

func (e *Evidence) serveDoubts(ctx context.Context, _ string, groups []string) (concern.Board, error) {
	if e.needs.Looker == nil || e.needs.Processes == nil {
		return nil, nil
	}
	return e.doubtsOfStart(ctx, groups)
}

// doubtsOfStart returns why these groups, which run on other nodes, may not work here as they do there.
func (e *Evidence) doubtsOfStart(ctx context.Context, groups []string) (doubts concern.Board, err error) {
	if len(groups) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stopWaitsAtMost-time.Second) // the losses of this node's own groups must still get back
	defer cancel()
	select {
	case <-e.compareNow():
	case <-ctx.Done():
		return nil, fmt.Errorf("its comparison with the holder does not end: %w", ctx.Err())
	}
	view := e.View()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, group := range groups {
		seen := e.facts[key{api.FactStandby, group}]
		if seen == nil {
			continue
		}
		f := *seen
		f.findings = slices.DeleteFunc(slices.Clone(f.findings), func(x finding) bool { return !x.alarms() || objection.SortOf(x.kind.Code, false) != objection.Advice })
		for i := range f.findings {
			f.findings[i].lasted = true
		}
		for _, c := range f.concerns(view, group, e.Name(), e.Wall()) {
			doubts = append(doubts, concern.Raised{Concern: c, Node: e.Name(), Source: source, Since: e.Wall()})
		}
	}
	return doubts, nil
}

// compareNow returns a channel that is closed after a comparison of all groups that begins after the call.
func (e *Evidence) compareNow() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.compared == nil {
		e.compared = make(chan struct{})
	}
	syncs.Wake(e.wakeStandby)
	return e.compared
}

// takeOrders notes who waits for the round that begins, and reports whether anybody does.
func (s *standby) takeOrders() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.compared != nil {
		s.orders, s.compared = append(s.orders, s.compared), nil
	}
	return len(s.orders) > 0
}

func (s *standby) answerOrders() {
	for _, compared := range s.orders {
		close(compared)
	}
	s.orders = nil
}
