package evidence

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/internal/wakeup"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// A fallback is due within seconds of a node's return, but a warning that the node differs waits until an administrator
// could have changed the other node too. So the node that is to get the group compares at once, and tells all it finds.

const (
	rpcOtherData = "evidence-other-data"
	// An operator waits for the answer, and a holder describes a group only some seconds after its start.
	moveWaitsAtMost = 2 * time.Second
)

// OtherDataOf has the standbys of these groups look now whether they would load other data than the holder, and returns
// their warnings. Other new differences refuse nothing yet, because they may be the first half of a change on all nodes.
func (e *Evidence) OtherDataOf(ctx context.Context, groups []string) (found concern.Board) {
	view := e.View()
	groups = slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return !hasData(view.Definition, group) })
	nodes := slices.DeleteFunc(e.alive(view), func(node string) bool {
		return !slices.ContainsFunc(groups, func(group string) bool {
			return view.Definition.Group(group).Has(node) && !view.Instance(group, node).Held
		})
	})
	ctx, cancel := context.WithTimeout(ctx, moveWaitsAtMost)
	defer cancel()
	answers, silent := member.AskAll[concern.Board](ctx, e.Member, nodes, rpcOtherData, groups)
	for _, node := range nodes {
		if found = append(found, answers[node]...); silent[node] != "" {
			e.Log().Info("no new comparison before a move", "node", node, "cause", silent[node])
		}
	}
	return found
}

func (e *Evidence) serveOtherData(ctx context.Context, _ string, groups []string) (concern.Board, error) {
	if e.needs.Machine == nil || e.needs.Processes == nil {
		return nil, nil
	}
	return e.doubtsOfStart(ctx, groups, func(k *cause.Kind) bool { return k == cause.StandbyLoadsOtherData })
}

func holdsFallbackBack(k *cause.Kind) bool {
	return k.Blocks || cause.Find(k.Code).Doubts == cause.MoveToNode || k.Code == cause.ConfigDiffers.Code
}

// doubtsOfStart returns why these groups, which run on other nodes, may not work here as they do there.
func (e *Evidence) doubtsOfStart(ctx context.Context, groups []string, counts func(*cause.Kind) bool) (doubts concern.Board, err error) {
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
		f.findings = slices.DeleteFunc(slices.Clone(f.findings), func(x finding) bool { return !x.alarms() || !counts(x.kind) })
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
	wakeup.Send(e.wakeStandby)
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
