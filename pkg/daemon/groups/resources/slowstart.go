package resources

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// A recovery after a crash may need far longer than any planned start, and begins anew when it is killed. So a start
// that has timed out gets longer at the next attempt on this node, unless the administrator has chosen the limit.

const (
	startGrowth = 4
	// A timeout is forgotten after this time, which leaves room for the attempts of other nodes.
	slowStartKept = time.Hour
	// lookAtLimit is how long the monitors get when a start has reached its limit. It is a part of stepSlack.
	lookAtLimit = 8 * time.Second
)

// slowStarts has the applications whose last start here has timed out. It is safe for concurrent use.
type slowStarts struct {
	mu   sync.Mutex
	apps map[string]slowStart
	// stays has the applications whose last start script here was left running at its limit.
	stays map[string]stayingStart
}

type stayingStart struct {
	group        string
	had, defined time.Duration // the limit of that attempt, and the definition's
}

type slowStart struct {
	group     string
	at        lease.Instant
	had, next time.Duration // next is 0 if the limit stays
}

// hasDefaultLimit reports whether nobody has chosen the limit of a start. A definition does
// not tell the default from the same value set by hand.
func hasDefaultLimit(r executor.Resource) bool {
	limit := r.App.StartTimeout
	return r.Kind == executor.KindApplication && (limit == 0 || limit == cluster.DefaultStartTimeout) ||
		(r.Kind == executor.KindOCF || r.Kind == executor.KindSystemd) && limit == 0
}

func withStartLimit(r executor.Resource, limit time.Duration) executor.Resource {
	if r.Kind == executor.KindSystemd { // START_TIMEOUT is final, but a unit may extend this limit
		r.LeastStart = limit
		return r
	}
	app := *r.App
	app.StartTimeout, r.App = limit, &app
	return r
}

// forAttempt returns the resource with the limit of the job that is about to begin.
func (wk *Worker) forAttempt(r executor.Resource, j Job) executor.Resource {
	if j != JobStart || r.App == nil {
		return r
	}
	wk.slow.mu.Lock()
	defer wk.slow.mu.Unlock()
	delete(wk.slow.stays, r.Name)
	if s := wk.slow.apps[r.Name]; hasDefaultLimit(r) && s.next > 0 && wk.Now().Sub(s.at) < slowStartKept {
		return withStartLimit(r, s.next)
	}
	return r
}

// ServesAtLimit reports whether an application serves although its start script has not ended in time, and then warns
// of that script. Process monitors alone do not show it, because a start that hangs has processes too.
func (wk *Worker) ServesAtLimit(ctx context.Context, r executor.Resource) bool {
	d := wk.View().Definition
	if d == nil || !slices.ContainsFunc(d.MonitorsOf(r.App), func(m cluster.ApplicationMonitor) bool { return m.Type != monitor.TypeProcess }) {
		return false
	}
	ctx, cancel := iostall.WithTimeout(ctx, lookAtLimit)
	defer cancel()
	c := wk.MonitorConfig(d, r, 0, true)
	c.Monitors = slices.DeleteFunc(c.Monitors, func(m cluster.ApplicationMonitor) bool { return m.WatchesStart() })
	if is, _ := monitor.Look(ctx, c); is != monitor.StateRunning {
		return false
	}
	s := stayingStart{group: r.Group, had: cmp.Or(r.App.StartTimeout, cluster.DefaultStartTimeout)}
	if a := d.ApplicationController(r.Name); a != nil {
		s.defined = a.StartTimeout
	}
	wk.slow.mu.Lock()
	defer wk.slow.mu.Unlock()
	if wk.slow.stays == nil {
		wk.slow.stays = map[string]stayingStart{}
	}
	wk.slow.stays[r.Name] = s
	return true
}

// attempted notes how a start has ended, and adds the remedy to a timeout. tried is what forAttempt has made of r.
func (wk *Worker) attempted(ctx context.Context, r, tried executor.Resource, took time.Duration, err error) error {
	if r.App == nil || err != nil && (!IsTimeout(err) || errors.Is(err, executor.ErrStuck)) {
		return err
	}
	if err == nil {
		wk.slow.mu.Lock()
		defer wk.slow.mu.Unlock()
		delete(wk.slow.apps, r.Name)
		return nil
	}
	s := slowStart{group: r.Group, at: wk.Now(), had: tried.App.StartTimeout}
	if s.had == 0 {
		s.had = took.Round(time.Second)
	}
	next := min(max(startGrowth*s.had, time.Minute).Round(time.Minute), executor.LongestStart)
	more := ""
	// An agent's own limit may be longer, and another of its actions may have timed out.
	longer := wk.limitOf(ctx, withStartLimit(r, next), JobStart) > wk.limitOf(ctx, r, JobStart)
	if r.Kind == executor.KindSystemd { // its own limit shows only in how long it has run
		longer = next >= s.had.Truncate(time.Minute) || tried.LeastStart > 0
	}
	if hasDefaultLimit(r) && longer {
		s.next, more = next, "; the next attempt on this node gets "+cluster.FormatDuration(next)
	}
	wk.slow.mu.Lock()
	defer wk.slow.mu.Unlock()
	if wk.slow.apps == nil {
		wk.slow.apps = map[string]slowStart{}
	}
	wk.slow.apps[r.Name] = s
	if r.Kind == executor.KindApplication {
		more += "; a script that is meant to stay needs STARTUP_MODE=background"
	}
	return fmt.Errorf("%w%s; to allow more time, run clmgr modify application_controller %s START_TIMEOUT=%s", err, more, r.Name, s.advised())
}

// advised returns a limit in seconds that is longer than the next attempt's.
func (s slowStart) advised() string {
	return strconv.Itoa(int(max(2*s.next, startGrowth*s.had, 2*cluster.DefaultStartTimeout).Seconds()))
}

// SlowStarts lists the timeouts that still keep a group from running. The group's own reason is gone during a retry.
// It also lists the start scripts that were left running.
func (wk *Worker) SlowStarts(view *state.State) (list []concern.Concern) {
	wk.slow.mu.Lock()
	defer wk.slow.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(wk.slow.apps)) {
		s := wk.slow.apps[name]
		switch g := view.Groups[s.group]; {
		case g == nil || wk.Now().Sub(s.at) >= slowStartKept:
			delete(wk.slow.apps, name)
		case !g.Offline && !slices.ContainsFunc(slices.Collect(maps.Values(g.Instances)), func(i *state.Instance) bool { return i.State == state.Online }):
			c := problem.StartTimedOut.About(name).In(s.group).On(wk.Name()).With("limit", cluster.FormatDuration(s.had)).With("seconds", s.advised())
			if s.next > 0 {
				c = c.Because("the next attempt there gets " + cluster.FormatDuration(s.next))
			}
			list = append(list, concern.Of(c))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wk.slow.stays)) {
		s := wk.slow.stays[name]
		if a := view.Definition.ApplicationController(name); a == nil || a.StartupMode == "background" || a.StartTimeout != s.defined {
			delete(wk.slow.stays, name)
		} else if view.Instance(s.group, wk.Name()).State == state.Online {
			list = append(list, concern.Of(problem.StartStays.About(name).In(s.group).On(wk.Name()).With("limit", cluster.FormatDuration(s.had))))
		}
	}
	return list
}
