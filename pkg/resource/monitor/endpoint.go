package monitor

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A loaded machine answers late once, and a reload may close a port for a moment. So only failuresInARow count as a
// failure, and they are an interval divided by retriesPerInterval apart.
const (
	failuresInARow     = 3
	retriesPerInterval = 5
)

// watchEndpoint asks the monitor's port or URL repeatedly. Failures are ignored until the first success or until
// patience has passed, whichever comes first.
func (w *Watcher) watchEndpoint(ctx context.Context, m *cluster.ApplicationMonitor, patience time.Time,
	tell func(Kind, string)) {
	starting, up := iostall.WithTimeout(ctx, time.Until(patience))
	defer up()
	var seen, well, alarmed, excused bool
	failures, unasked, first := 0, 0, time.Now()
	var failing time.Time
	for {
		began := time.Now()
		if failures == 0 {
			failing = began
		}
		r := askOnce(ctx, w.c, m)
		if ctx.Err() != nil {
			return
		}
		next := time.Now().Add(interval(m) / retriesPerInterval)
		blind := r.State == portcheck.Unknown || r.State == portcheck.Absent
		if r.State != portcheck.Well && w.c.Memory.noteBlind(m.Name, blind) {
			w.c.Judged()
		}
		switch {
		case r.State == portcheck.Well:
			if !well {
				tell(seenWell, r.Sentence)
			} else if failures > 0 {
				w.c.Report(Event{App: w.c.App.Name, Monitor: m.Name, Kind: Lapsed, FailedAt: failing})
			}
			seen, well, alarmed, excused, failures, unasked = true, true, false, false, 0, 0
			next = began.Add(interval(m))
		case blind:
			// A restart brings back neither a name server nor the address.
			if failures, unasked = 0, unasked+1; (unasked >= failuresInARow || !seen && !w.c.Running) && !alarmed {
				well, alarmed = false, true
				tell(Blind, fmt.Sprintf("it is unknown whether application %s serves: %s", w.c.App.Name, r.Sentence))
			}
		case !seen && !(over(starting) && time.Now().After(patience)):
			next = began.Add(min(startupPause(m, began.Sub(first)), interval(m)/retriesPerInterval))
		case failures+1 < failuresInARow:
			failures++
			w.log.Info("a monitor failed, and asks again", "monitor", m.Name, "detail", r.Sentence)
		case !excused && iostall.Await(ctx):
			excused, failures = true, 0
			w.log.Info("a monitor failed while disks stalled, and runs again", "monitor", m.Name, "detail", r.Sentence)
		default:
			kind := Unhealthy
			if r.State == portcheck.Silent {
				kind = Hung
			}
			w.c.Memory.noteFailure(failing)
			tell(kind, fmt.Sprintf("%s (%d times in a row)", r.Sentence, failuresInARow))
			return
		}
		if sleep.For(ctx, time.Until(onBeat(next))) != nil {
			return
		}
	}
}

// askOnce asks the monitor's port or URL, for one interval at most.
func askOnce(ctx context.Context, c Config, m *cluster.ApplicationMonitor) portcheck.Result {
	r := portcheck.Result{State: portcheck.Unknown, Sentence: "internal error: it has no means to ask"}
	if c.Ask != nil {
		ctx, cancel := iostall.WithTimeout(ctx, interval(m))
		defer cancel()
		r = c.Ask(ctx, m.Endpoint())
	}
	r.Sentence = "monitor " + m.Name + ": " + r.Sentence
	return r
}

// probeEndpoint says what one question shows of the application. Something runs if it answers at all.
func probeEndpoint(ctx context.Context, c Config, m *cluster.ApplicationMonitor) (State, string) {
	switch r := askOnce(ctx, c, m); r.State {
	case portcheck.Well:
		return StateRunning, r.Sentence
	case portcheck.Wrong:
		return StateDegraded, r.Sentence
	case portcheck.Closed, portcheck.Absent:
		return StateStopped, r.Sentence
	default:
		return StateUnknown, r.Sentence
	}
}
