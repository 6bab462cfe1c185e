package standby

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// A task is one call of Follow, Rest or Lead. A group has one at a time.
type task struct {
	role       role
	resource   executor.Resource
	generation uint64
	cancel     context.CancelFunc
	ending     bool
}

const (
	taskPause = time.Second      // after a task that has ended by itself
	restPause = 10 * time.Second // after a standby could not be stopped
	restLimit = 2 * time.Minute  // unless the executor wants longer
)

// reconcile ends a task that is no longer wanted, or begins the one that is. The caller holds the lock.
func (s *Standbys) reconcile(view *state.State, name string, w wish) {
	g := s.groups[name]
	s.update(view, name, w)
	role, r := g.next(w)
	if t := g.task; t != nil {
		// A stop runs to its end, and a promotion keeps the Lead under which it began.
		kept := t.role == rest || t.role == role && t.generation == w.generation &&
			(reflect.DeepEqual(t.resource, *r) || g.promoting != nil && key(t.resource) == key(*r))
		if !kept {
			t.ending = true
			t.cancel()
		}
		return
	}
	if role == leave || g.promoting == nil && time.Now().Before(g.notBefore) || role == follow && s.inTheWay(view, name, *r) {
		return
	}
	x, err := s.replicator(*r), s.needs.Runner.Blocked(executor.ScopeOf(*r))
	if x == nil {
		err = fmt.Errorf("node %s cannot run a %s", s.own.Name(), r.Kind)
	}
	if err != nil {
		if role != lead {
			g.report.set(copies.Standby{State: copies.Failed, Sentence: err.Error()})
		}
		return
	}
	ctx, cancel := context.WithCancel(s.own.Context())
	t := &task{role: role, resource: *r, generation: w.generation, cancel: cancel}
	if g.task, g.Up = t, r; role != rest {
		g.restErr = nil
	}
	if role == lead {
		g.report = report{}
	}
	s.moved.Fire()
	s.own.Go(func(context.Context) {
		defer cancel()
		s.finish(g, t, s.run(ctx, g, t, x))
	})
}

// update brings a group's record into line with the log. The caller holds the lock.
func (s *Standbys) update(view *state.State, name string, w wish) {
	g, self := s.groups[name], s.own.Name()
	before := g.record
	switch n := view.Node(self); {
	case w.role == letRun:
		g.LetRun = g.Up != nil
	case n != nil && n.Services != state.ServicesOff: // a new life of the same boot begins with its services off
		g.LetRun = false
	}
	// The stop of cluster services waits for a report, also on a standby that this daemon has no record of.
	if w.role == rest && w.resource != nil && g.Up == nil && g.report.now.State != copies.Stopped && view.Group(name).Copies.IsActive(self) {
		g.Up = w.resource
	}
	if g.record != before {
		s.own.Save(recordKey, s.store)
	}
}

// inTheWay reports whether another group's standby must stop first. After a rename it is the very same one, and its stop
// would hit its successor. The caller holds the lock.
func (s *Standbys) inTheWay(view *state.State, name string, r executor.Resource) bool {
	for other, g := range s.groups {
		if other != name && g.Up != nil && g.Up.Kind == r.Kind && (g.restErr == nil || g.Up.Name == r.Name) {
			if role, _ := g.next(s.self(view).wish(view, other)); role == rest {
				return true
			}
		}
	}
	return false
}

func (s *Standbys) run(ctx context.Context, g *group, t *task, x replica.Replicator) error {
	switch t.role {
	case rest:
		return s.rest(ctx, x, t.resource)
	case lead:
		s.own.Save(recordKey, s.store) // a stalled disk must not hold up a Stale
		s.lead(ctx, x, t)
	default:
		s.store()
		x.Follow(ctx, t.resource, func(now copies.Standby) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if g.task != t || !g.report.set(now) {
				return
			}
			if s.wake(); now.State == copies.Failed {
				s.own.Go(func(context.Context) { s.findSecondPrimary(ctx, x, t.resource) })
			}
		})
	}
	return nil
}

// findSecondPrimary has a failed standby stopped at once if somebody has promoted it. Until the next regular probe, it
// would confirm writes that are lost.
func (s *Standbys) findSecondPrimary(ctx context.Context, x replica.Replicator, r executor.Resource) {
	seen := s.own.Now()
	if res, v := x.Probe(ctx, r), s.View(r.Group); res.Status == executor.Running && v.Holder != "" && v.Holder != v.Self && !v.HandsOff {
		s.needs.Strays.FoundRunning(r, res.Detail, seen)
	}
}

func (s *Standbys) rest(ctx context.Context, x replica.Replicator, r executor.Resource) error {
	limit := restLimit
	if timed, ok := x.(executor.Timed); ok {
		limit = max(limit, timed.Limit(ctx, r, executor.OpStop))
	}
	ctx, cancel := iostall.WithTimeout(ctx, limit)
	defer cancel()
	err := x.Rest(ctx, r)
	if err == nil {
		s.own.Log().Info("stopped the standby", "group", r.Group, "resource", r.Name)
	} else if !errors.Is(err, context.Canceled) {
		s.own.Log().Warn("cannot stop the standby", "group", r.Group, "resource", r.Name, "error", err)
	}
	return err
}

// finish records the end of a task.
func (s *Standbys) finish(g *group, t *task, err error) {
	s.mu.Lock()
	g.task = nil
	switch {
	case err != nil:
		g.restErr, g.notBefore = err, time.Now().Add(restPause)
		g.report.set(copies.Standby{State: copies.Failed, Sentence: "it could not be stopped: " + err.Error(), Partial: g.report.now.Partial})
	case t.role == rest:
		g.Up, g.restErr = nil, nil
		if g.promoting != nil {
			g.Up = g.promoting
		}
		g.report.set(copies.Standby{State: copies.Stopped, Partial: g.report.now.Partial})
	case !t.ending:
		g.notBefore = time.Now().Add(taskPause)
	}
	s.mu.Unlock()
	s.moved.Fire()
	s.wake()
	if t.role == rest {
		s.store()
	}
}

// wake makes the loop run a pass.
func (s *Standbys) wake() { s.own.OnLoop(func() {}) }

// A report is the standby's state on its way into the log.
type report struct {
	now copies.Standby // zero if there is nothing to report
	// A new sentence alone decides nothing, and may change all the time. So it waits, and ever longer.
	sentAt time.Time
	pause  time.Duration
}

const (
	firstRetell = 2 * time.Second
	lastRetell  = 5 * time.Minute
)

// set reports whether the state has changed.
func (r *report) set(now copies.Standby) bool {
	now.Sentence = redact.ForLog(phrase.OneLine(now.Sentence))
	changed := r.now != now
	r.now = now
	return changed
}

// due reports whether the state must be sent, given what the log has.
func (r *report) due(logged copies.Standby, now time.Time) bool {
	switch {
	case r.now.State == "" || logged == r.now:
		return false
	case logged.State != r.now.State || logged.Partial != r.now.Partial || r.now.Whole && !logged.Whole:
		r.pause = firstRetell
	case now.Sub(r.sentAt) < r.pause:
		return false
	default:
		r.pause = min(max(2*r.pause, firstRetell), lastRetell)
	}
	r.sentAt = now
	return true
}

// sendReport sends the standby's state until the log shows it. The caller holds the lock.
func (s *Standbys) sendReport(view *state.State, name string) {
	g, self := s.groups[name], s.self(view)
	if replica.Of(view.Definition, name, self.node) == nil || !view.Current(self.node, self.incarnation) || view.Instance(name, self.node).Held {
		return
	}
	var logged copies.Standby
	if set := view.Group(name).Copies; set != nil {
		logged = set.Standbys[self.node]
	}
	if now := g.report.now; g.report.due(logged, time.Now()) {
		s.own.Once("standby/"+name, s.command(view, name, 0, copies.Command{Standby: &now}))
	}
}
