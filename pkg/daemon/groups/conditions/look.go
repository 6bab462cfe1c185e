package conditions

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// slowCheck is how long a check must have taken for a stall to explain its failure.
	slowCheck = 100 * time.Millisecond
	// stuckPause follows a script that cannot be killed, so that such processes do not pile up.
	stuckPause = 30 * time.Second
	// closedRecheck divides the interval after a port was first found closed.
	closedRecheck = 2
)

// A looker checks one condition again and again, in a goroutine of its own.
type looker struct {
	*member.Member
	checker   Checker
	condition *cluster.Condition
	origin    time.Time
	tally     tally
	tell      func(verdict)
	unable    func(why string) // called when checks become impossible, and with "" when they work again
	trail     trail
	loaded    func(why string) // called when failures begin to be put down to the group's load, and with "" when that ends
	leftovers leftoverCount
	leaves    func(bool) // called when the script begins, or ceases, to leave processes at each check
}

// run checks the condition until the context is done. The first check is due at once.
func (l *looker) run(ctx context.Context, due time.Time) {
	for since, unable, loaded := due, false, false; ; {
		began, early := time.Now(), since.Before(due)
		l.checker.findsLeftovers = l.leftovers.due(began)
		r := l.look(ctx, since)
		if ctx.Err() != nil {
			return
		}
		if l.checker.findsLeftovers && l.leftovers.add(r.leftovers, began) {
			l.leaves(l.leftovers.habitual())
		}
		if l.trail.waitedOut(r, time.Now()) && slices.ContainsFunc(elsewhere(l.View(), l.condition, l.Name()), passing) {
			r.unknown = false
		}
		// A required script may be meant to fail on standbys, so only a concern shows that it cannot run there at all.
		impossible := r.unknown || r.broken && l.condition.Required
		if impossible && !unable {
			l.unable(r.why)
		} else if unable && !impossible {
			l.unable("")
		}
		unable = impossible
		// A process that is replaced by another has not passed for an interval.
		if replaced := early && r.passed() && l.tally.failing(); !replaced {
			l.count(r, time.Since(began))
			if now := l.trail.tolerating(time.Now()); now != loaded {
				loaded = now
				l.loaded(phrase.If(now, r.why))
			}
			due = l.next(began, r)
		}
		if since = due; l.awaitEnd(ctx, r, due) {
			since = time.Now()
		} else if sleep.For(ctx, time.Until(due)) != nil {
			return
		}
	}
}

func (l *looker) count(r result, took time.Duration) {
	c := l.condition
	rise := c.RiseAfter()
	// If all nodes restart a process together, the group must not leave its node only because another has risen first.
	if len(c.Processes) > 0 && l.tally.failing() && holdsGroupWith(l.View(), l.Name(), c.Name) {
		rise = 1
	}
	fall := c.FallAfter(state.Tolerance(l.View(), l.Name()))
	if r.answered {
		fall = c.FallAfterAnswer()
	}
	view, now := l.View(), time.Now()
	l.trail.see(view.Definition != nil && holdsGroupWith(view, l.Name(), c.Name), r.passed(), view.Index, now)
	others := func() []state.ConditionResult { return elsewhere(view, c, l.Name()) }
	l.trail.judgeLastMove(others, now)
	if r.unknown || l.tally.wouldFall(r, fall) && l.trail.tolerates(r, loadExplains(c, r, took), others(), now) {
		return
	}
	if l.tally.add(r, fall, rise, now) {
		l.tell(verdict{passing: r.passed(), why: r.why})
		l.Log().Info("condition", "condition", c.Name, "passing", r.passed(), "detail", r.why)
	}
}

// next returns when the next check is due.
func (l *looker) next(began time.Time, r result) time.Time {
	every := l.condition.Every()
	switch {
	case r.stuck:
		return time.Now().Add(max(every, stuckPause))
	case r.closed && l.condition.Fall == 0 && l.tally.known && l.tally.passing:
		// Clients are being refused, and a reload closes a port only for a moment.
		return time.Now().Add(every / closedRecheck)
	case len(l.condition.Processes) > 0 && l.tally.failing() && l.tally.steady():
		// All who miss a process search at the same moment, and so share one read of the process table.
		return l.origin.Add(began.Sub(l.origin).Truncate(every) + every)
	}
	return began.Add(every)
}

// awaitEnd waits for the end of a process that the check has found, and reports whether it came. It gives up when the
// next check is due, unless the condition is passing: then no check is needed while the processes run.
func (l *looker) awaitEnd(ctx context.Context, r result, due time.Time) bool {
	if r.awaitEnd == nil {
		return false
	}
	if l.tally.failing() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, due)
		defer cancel()
	}
	return r.awaitEnd(ctx) == nil
}

// look checks the condition. A failure that a stall of this daemon or its disks may have caused gets a second try.
func (l *looker) look(ctx context.Context, since time.Time) result {
	c := l.condition
	if c.StandbyOf != "" {
		return checkStandby(l.View(), c.StandbyOf, l.Name())
	}
	at := placeOf(l.View().Definition, c, l.Name())
	if len(c.Processes) > 0 || l.tally.failing() {
		return l.checker.check(ctx, c, at, since, !l.tally.failing())
	}
	began, paused := time.Now(), watchForPause(max(c.Every()/4, slowCheck))
	r := l.checker.check(ctx, c, at, since, true)
	wasPaused := paused()
	if r.passed() || r.stuck || time.Since(began) < slowCheck || !wasPaused && (len(c.Ping) > 0 || !iostall.Await(ctx)) {
		return r
	}
	l.Log().Info("a check failed while this node stalled, and runs again", "condition", c.Name, "detail", r.why)
	return l.checker.check(ctx, c, at, since, true)
}

// watchForPause returns a function that ends the watch, and reports whether this process was woken later than limit.
func watchForPause(limit time.Duration) (paused func() bool) {
	stop, late := make(chan struct{}), make(chan bool, 1)
	last := time.Now()
	go func() {
		tick := time.NewTicker(limit / 2)
		defer tick.Stop()
		for stopped := false; ; last = time.Now() {
			select {
			case <-stop:
				stopped = true
			case <-tick.C:
			}
			if overslept := time.Since(last) > limit+limit/2; overslept || stopped {
				late <- overslept
				return
			}
		}
	}()
	return func() bool {
		close(stop)
		return <-late
	}
}
