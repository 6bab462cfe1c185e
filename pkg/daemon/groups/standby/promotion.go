package standby

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// An Action is an executor's operation on a replicated resource.
type Action = func(context.Context) executor.Result

var errNotCurrent = errors.New("its copy is not current")

func failure(err error) executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}

// Promote runs start, which makes the resource the primary, once Follow has returned and Lead has begun. Every promotion
// passes here, also a monitor's restart, so none can make a primary of a copy that the log does not call current.
func (s *Standbys) Promote(ctx context.Context, r executor.Resource, start Action) executor.Result {
	s.mu.Lock()
	g := s.group(r.Group)
	g.promoting, g.restErr = &r, nil
	if g.Up == nil {
		g.Up = &r
	}
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		g.promoting = nil
		s.wake()
	}()
	s.wake()
	t, err := s.awaitLead(ctx, g, r)
	if errors.Is(err, errNotCurrent) { // a primary that already runs needs no promotion
		if seen := s.needs.Executors[r.Kind].Probe(ctx, r); seen.Status == executor.Running {
			return seen
		}
	}
	if err != nil {
		return failure(fmt.Errorf("it is not promoted: %w", err))
	}
	defer s.interrupt(t)()
	s.unsettle(g, true)
	res := start(iostall.With(ctx, t.writes))
	if res.Err == nil && res.Status == executor.Running {
		s.unsettle(g, false)
	}
	return res
}

// awaitLead waits until Lead runs for the resource, and fails if this node may not promote it.
func (s *Standbys) awaitLead(ctx context.Context, g *group, r executor.Resource) (*tenure, error) {
	for {
		moved, blocked := s.moved.Wait(), s.needs.Runner.Blocked(executor.ScopeOf(r))
		s.mu.Lock()
		view := s.own.View()
		t, err := s.tenure(view, r.Group)
		switch {
		case err != nil:
		case !view.Group(r.Group).Copies.IsUsable(s.own.Name()):
			err = fmt.Errorf("%w on node %s", errNotCurrent, s.own.Name())
		case blocked != nil:
			err = blocked
		case g.restErr != nil:
			err = fmt.Errorf("the standby still runs as it was defined before: %w", g.restErr)
		case g.task == nil || g.task.role != lead || g.task.ending || g.task.generation != t.generation || key(g.task.resource) != key(r):
			t = nil
		}
		s.mu.Unlock()
		if err != nil || t != nil {
			return t, err
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return nil, fmt.Errorf("the work on its standby has not ended: %w", context.Cause(ctx))
		}
	}
}

func (s *Standbys) unsettle(g *group, to bool) {
	s.mu.Lock()
	changed := g.Unsettled != to
	g.Unsettled = to
	s.mu.Unlock()
	if changed {
		s.store()
		s.wake()
	}
}

// settleTries bounds the rounds of a demotion. The second ends a promotion that completed during the first.
const settleTries = 2

// Demote runs stop, which leaves a standby at most. After a promotion that was not seen to end, that is not enough: the
// standby could still become a primary, beside the next holder's. So it is stopped too.
func (s *Standbys) Demote(ctx context.Context, r executor.Resource, stop Action) executor.Result {
	s.mu.Lock()
	g := s.group(r.Group)
	unsettled := g.Unsettled
	t, err := s.tenure(s.own.View(), r.Group)
	s.mu.Unlock()
	if err == nil {
		defer s.interrupt(t)()
		ctx = iostall.With(ctx, t.writes)
	}
	x := s.replicator(r)
	if !unsettled || x == nil {
		return stop(ctx)
	}
	for range settleTries {
		res := stop(ctx)
		if err = x.Rest(ctx, r); err != nil {
			continue
		}
		seen := x.Probe(ctx, r)
		if seen.Status == executor.Stopped {
			s.unsettle(g, false)
			return executor.Result{Status: executor.Stopped, Detail: res.Detail}
		}
		err = errors.Join(seen.Err, fmt.Errorf("its state is %s%s", seen.Status, phrase.If(seen.Detail != "", ": "+seen.Detail)))
	}
	return failure(fmt.Errorf("its promotion may still take effect, and it could not be stopped: %w", err))
}

// Probe runs probe. A standby does not count as stopped while a promotion may still take effect.
func (s *Standbys) Probe(ctx context.Context, r executor.Resource, probe Action) executor.Result {
	res := probe(ctx)
	s.mu.Lock()
	g := s.group(r.Group)
	unsettled, promoting := g.Unsettled, g.promoting != nil
	s.mu.Unlock()
	switch {
	case !unsettled:
	case res.Status == executor.Stopped:
		return executor.Result{Status: executor.Degraded, Detail: "its promotion was interrupted, and may still take effect"}
	case res.Status == executor.Running && !promoting:
		s.unsettle(g, false)
	}
	return res
}
