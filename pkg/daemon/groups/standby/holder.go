package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A tenure is this process's state of one generation of a group that it holds. Standbys.mu guards it.
type tenure struct {
	generation uint64
	turn       nodeplan.CopyTurn
	looks      map[string]context.CancelFunc // in progress, by node
	waits      map[string]*wait              // by the node whose copy has fallen behind
	writes     *iostall.Disks                // stalled while a Stale waits
	preferred  preference
}

// A wait is the time during which the primary confirms no writes, because a Stale is not committed.
type wait struct {
	callers      int
	since, ended time.Time // ended is set when the last caller gives up
	cause        string
}

const lookPause = time.Second

// tenure returns the state of the generation under which this node holds the group. The caller holds the lock.
func (s *Standbys) tenure(view *state.State, name string) (*tenure, error) {
	i, mine := s.self(view).holds(view, name)
	if !mine {
		return nil, fmt.Errorf("node %s does not hold group %s", s.own.Name(), name)
	}
	g := s.group(name)
	if g.tenure == nil || g.tenure.generation != i.Generation {
		g.tenure = &tenure{generation: i.Generation, looks: map[string]context.CancelFunc{}, waits: map[string]*wait{},
			writes: iostall.New(iostall.NodeLimit, func() { s.AwaitWrites(name) })}
	}
	return g.tenure, nil
}

// interrupt ends all looks, and allows none until resume is called.
func (s *Standbys) interrupt(t *tenure) (resume func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.turn.Interrupt()
	for _, cancel := range t.looks {
		cancel()
	}
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		t.turn.Resume()
	})
}

// Stale implements replica.Cluster.
func (s *Standbys) Stale(ctx context.Context, group, node, why string) (done func(), err error) {
	s.mu.Lock()
	t, err := s.tenure(s.own.View(), group)
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	done = s.interrupt(t)
	if err := s.commitStale(ctx, t, group, copies.Stale{Node: node, Sentence: redact.ForLog(phrase.OneLine(why))}); err != nil {
		done()
		return nil, fmt.Errorf("record that the copy on node %s has fallen behind: %w", node, err)
	}
	return done, nil
}

// commitStale repeats a Stale until the log accepts it. An attempt whose outcome is unknown may take effect later, which
// is harmless: the copy is then looked at again.
func (s *Standbys) commitStale(ctx context.Context, t *tenure, group string, stale copies.Stale) error {
	if s.isOut(t, group, stale.Node) {
		return nil
	}
	w, end := s.beginWait(t, stale.Node)
	defer end()
	for {
		view := s.own.View()
		if i, mine := s.self(view).holds(view, group); !mine || i.Generation != t.generation {
			return fmt.Errorf("node %s no longer holds group %s", s.own.Name(), group)
		}
		res, err := try(ctx, s.own, s.command(view, group, t.generation, copies.Command{Stale: &stale}))
		pause := retryPause
		if err == nil && res.Refused != "" {
			if set := view.Group(group).Copies; set.IsCurrent(stale.Node) && len(set.Current) == 1 {
				return replica.ErrLastCopy
			}
			err, pause = errors.New(res.Refused), refusePause
		}
		s.mu.Lock()
		if err == nil {
			t.turn.Committed(stale.Node)
			w.since = time.Time{}
		} else if w.cause == "" && ctx.Err() == nil && !errors.Is(err, context.Canceled) {
			w.cause = err.Error()
		}
		s.mu.Unlock()
		if err == nil {
			return nil
		}
		if ended := errors.Join(sleep.For(ctx, pause), s.own.Context().Err()); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// isOut reports whether a Stale needs no commit. The log takes out all other copies when a group is left unmanaged, and
// accepts no Current until this node has seen that end.
func (s *Standbys) isOut(t *tenure, group, node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	view := s.own.View()
	return t.turn.Out(node) || view.Instance(group, s.own.Name()).State == state.Unmanaged && !view.Group(group).Copies.IsCurrent(node)
}

// beginWait notes that writes wait. A caller that gives up and calls again at once continues the same wait.
func (s *Standbys) beginWait(t *tenure, node string) (w *wait, end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w = t.waits[node]; w == nil || w.callers == 0 && (w.since.IsZero() || time.Since(w.ended) > time.Second) {
		w = &wait{since: time.Now()}
		t.waits[node] = w
	}
	w.callers++
	return w, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		w.callers, w.ended = w.callers-1, time.Now()
		s.moved.Fire()
	}
}

// waiting returns the longest wait for another node's copy, or nil. The caller holds the lock.
func (s *Standbys) waiting(group string) (node string, longest *wait) {
	g := s.groups[group]
	if g == nil || g.tenure == nil {
		return "", nil
	}
	for n, w := range g.tenure.waits {
		if n != s.own.Name() && w.callers > 0 && !w.since.IsZero() && (longest == nil || w.since.Before(longest.since)) {
			node, longest = n, w
		}
	}
	return node, longest
}

// AwaitWrites waits while the group's primary confirms no writes because a Stale is not committed. No monitor's time
// limit may run meanwhile: the application has not failed, and no restart would help.
func (s *Standbys) AwaitWrites(group string) {
	for {
		moved := s.moved.Wait()
		s.mu.Lock()
		_, w := s.waiting(group)
		s.mu.Unlock()
		if w == nil {
			return
		}
		<-moved
	}
}

// Frozen says which mirrored disk holds its I/O for a Stale, or returns "". The processes that use it cannot be killed,
// so its group cannot be released.
func (s *Standbys) Frozen() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, g := range s.groups {
		if node, w := s.waiting(name); w != nil && g.Up != nil && g.Up.Mirror != nil {
			return fmt.Sprintf("mirrored disk %s of group %s is frozen, because the loss of its copy on node %s cannot be recorded", g.Up.Name, name, node)
		}
	}
	return ""
}

// lead runs Lead, and beside it watches each other copy, until ctx ends.
func (s *Standbys) lead(ctx context.Context, x replica.Replicator, task *task) {
	r := task.resource
	s.mu.Lock()
	t, err := s.tenure(s.own.View(), r.Group)
	s.mu.Unlock()
	if err != nil || t.generation != task.generation {
		return
	}
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(executor.WithGeneration(ctx, t.generation))
	all.Go(func() {
		defer cancel()
		x.Lead(iostall.With(ctx, t.writes), r)
	})
	for watched := map[string]bool{s.own.Name(): true}; ctx.Err() == nil; {
		v := s.View(r.Group)
		for _, node := range v.Nodes {
			if !watched[node] {
				watched[node] = true
				all.Go(func() { s.watchCopy(ctx, x, r, t, node) })
			}
		}
		select {
		case <-v.Changed:
		case <-ctx.Done():
		}
	}
}

// watchCopy looks at a node's copy whenever it may be catching up.
func (s *Standbys) watchCopy(ctx context.Context, x replica.Replicator, r executor.Resource, t *tenure, node string) {
	news := newsOf(r.Group, t.generation, node)
	for ctx.Err() == nil {
		v := s.View(r.Group)
		if v.Generation != t.generation || !catchesUp(v, node) {
			s.tellProgress(ctx, news, replica.Progress{})
			select {
			case <-v.Changed:
			case <-ctx.Done():
			}
			continue
		}
		if p, looked := s.look(ctx, x, r, t, node, v.Copies.Version); looked {
			s.tellProgress(ctx, news, p)
		}
		_ = sleep.For(ctx, lookPause)
	}
}

// catchesUp reports whether a look at the node's copy could lead to Current.
func catchesUp(v replica.View, node string) bool {
	return v.Online && v.Copies != nil && len(v.Copies.Current) > 0 && !v.Copies.IsCurrent(node) && slices.Contains(v.Alive, node) &&
		v.Copies.Standbys[node].State == copies.Running
}

// look examines a copy once, and proposes Current if it has caught up. The version was read before. The result says
// what is missing.
func (s *Standbys) look(ctx context.Context, x replica.Replicator, r executor.Resource, t *tenure, node string, version uint64) (_ replica.Progress, looked bool) {
	if err := s.needs.Runner.Blocked(executor.ScopeOf(r)); err != nil { // it may be an order to resume
		return replica.Progress{Sentence: err.Error()}, true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.mu.Lock()
	look, ok := t.turn.Look(node, version)
	t.looks[node] = cancel
	s.mu.Unlock()
	if !ok {
		return replica.Progress{}, false
	}
	p := x.Peer(ctx, r, node)
	s.mu.Lock()
	accepted := p.Current && ctx.Err() == nil && t.turn.Accept(look)
	s.mu.Unlock()
	if !accepted {
		return p, ctx.Err() == nil
	}
	res, err := try(ctx, s.own, s.command(s.own.View(), r.Group, t.generation, copies.Command{Current: &copies.Current{Node: node, Version: look.Version}}))
	switch {
	case err != nil:
		return replica.Progress{Sentence: "it has caught up, but that is not recorded yet"}, ctx.Err() == nil
	case res.Refused != "":
		return replica.Progress{Sentence: res.Refused}, true
	}
	return replica.Progress{}, true
}
