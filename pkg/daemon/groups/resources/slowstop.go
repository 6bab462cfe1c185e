package resources

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A healthy server may refuse to stop, as Redis does when it cannot save, and its unit may have no limit. A kill could
// lose its data, and some servers take a second signal as the order to abort. So the administrator is asked.

const (
	stalledAfter = 45 * time.Second // for a stop that has been idle for hungAfter
	// A server that has refused and still serves looks as busy as one that saves its data.
	overlongAfter = 2 * time.Minute
)

// watchStop shows what keeps an application's stop from ending, until the caller calls the result.
func (wk *Worker) watchStop(ctx context.Context, r executor.Resource) (done func()) {
	if r.App == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	ended, began, ticks := make(chan struct{}), time.Now(), executor.Ticks()
	go func() {
		defer close(ended)
		var processes func() []int
		var m proc.Meter
		var shown *problem.Kind
		worked, source := began, "stop of "+r.Name
		for sleep.For(ctx, fullEvery) == nil {
			// WatchRoom rests during a release, so as not to delay an unmount. None begins before this stop has ended.
			if len(wk.full.of(r.Group)) > 0 {
				if t, err := wk.Target(wk.View().Definition, r.Group, 0); err == nil {
					wk.measureGroup(t)
				}
			}
			if processes == nil {
				if processes = wk.processesOf(ctx, r); processes == nil {
					continue
				}
			}
			if m.Works(processes()) {
				if time.Since(worked) < 2*fullEvery { // its timers alone add up to some work only now and then
					shown = nil
				}
				worked = time.Now()
				m.Restart()
			}
			switch took := time.Since(began); {
			case took >= stalledAfter && time.Since(worked) >= hungAfter:
				shown = problem.StopStalled
			case took >= overlongAfter && shown == nil:
				shown = problem.StopOverlong
			}
			if shown == nil {
				wk.Concerns.Raise(source, nil)
			} else {
				wk.Concerns.Raise(source, []concern.Concern{wk.stopConcern(r, shown, processes(), ticks)})
			}
		}
		wk.Concerns.Raise(source, nil)
	}()
	return func() { cancel(); <-ended }
}

// processesOf returns what lists an application's processes, or nil if their effort is unknown or not ours to judge.
func (wk *Worker) processesOf(ctx context.Context, r executor.Resource) func() []int {
	x, ok := wk.needs.Executors[r.Kind].(executor.Describer)
	if !ok || host.OnAIX() || replica.Is(r) {
		return nil
	}
	m, _ := x.Describe(ctx, r) // after an error it has no list
	return m.Processes
}

// stopConcern names the processes to signal: those without a parent in the application. It never names the stop's own
// commands, whose end would pass for the end of what they control.
func (wk *Worker) stopConcern(r executor.Resource, kind *problem.Kind, pids []int, stopBegan uint64) concern.Concern {
	var first []string
	for _, pid := range slices.Sorted(slices.Values(pids)) {
		if s := proc.System.Stat(pid); pid > 1 && s.Alive && s.Started < stopBegan && !slices.Contains(pids, s.Parent) {
			first = append(first, fmt.Sprint(pid))
		}
	}
	c := kind.About(r.Name).In(r.Group).On(wk.Name()).With("processes", strings.Join(first, " "))
	if len(first) == 0 {
		c = c.OfKind(problem.StopCommandWaits)
	}
	return concern.Of(c)
}
