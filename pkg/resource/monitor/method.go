package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// watchHealth runs the custom monitor's method repeatedly. Failures are ignored until the first success or until
// patience has passed, whichever comes first.
func (w *Watcher) watchHealth(ctx context.Context, m *cluster.ApplicationMonitor, patience time.Time, tell func(Kind, string)) {
	well, excused, doubted, first := false, false, false, time.Now()
	shown := doubt{w: w, m: m}
	defer shown.set(ctx, "")
	starting, up := iostall.WithTimeout(ctx, time.Until(patience))
	defer up()
	processes := newHealthWatch(ctx, w.c, m, patience)
	if m.Type == TypeAgent {
		watching, stop := context.WithCancel(ctx)
		defer stop()
		processes.crashed = watchCrashes(watching, w.c)
	}
	for {
		began := time.Now()
		kind, detail := runMethodOnce(ctx, w.c, m, interval(m))
		failed := kind != seenWell && (well || over(starting) && time.Now().After(patience) || startHasFailed(ctx, w.c, m))
		// A method with its own timeout fails during a stall, so it is run once more when the disks recover.
		excused = failed && !excused && iostall.Await(ctx)
		if ctx.Err() != nil {
			return
		}
		if !excused {
			doubted = failed && kind == unproven
			shown.set(ctx, phrase.If(doubted, detail))
			if doubted && !well {
				tell(unproven, detail)
			}
		}
		switch {
		case excused:
			w.log.Info("a monitor failed while disks stalled, and runs again", "monitor", m.Name, "detail", detail)
			continue
		case kind == seenWell && !well:
			well = true
			up()
			tell(seenWell, detail)
		case failed && !doubted:
			w.c.Memory.noteFailure(began)
			tell(kind, detail)
			return
		}
		if kind == seenWell {
			processes.well(ctx, w, m, detail, tell)
			if m.Type != TypeAgent && time.Now().After(patience) {
				processes.prove(m)
			}
		}
		next := began.Add(interval(m))
		if !well && !doubted { // check more often during startup, to notice success soon
			next = began.Add(startupPause(m, began.Sub(first)))
		}
		if next = onBeat(next); well && m.Type == TypeAgent && executor.KindOf(&w.c.App) == executor.KindSystemd { // units share a query
			next = time.Now().Add(min(time.Until(began.Add(interval(m))), sleep.UntilTick(interval(m))))
		}
		if !processes.sleepUntil(ctx, next) {
			return
		}
	}
}

// startHasFailed reports whether the application's service manager has given it up, so that waiting cannot help.
func startHasFailed(ctx context.Context, c Config, m *cluster.ApplicationMonitor) (failed bool) {
	if m.Type == TypeAgent && c.MainProcess != nil {
		_, failed = c.MainProcess(ctx)
	}
	return failed
}

// over reports whether the context's deadline has passed.
func over(ctx context.Context) bool { return errors.Is(ctx.Err(), context.DeadlineExceeded) }

// beat is the interval on which method starts are aligned. With hundreds per second, several start together, because a
// wake-up costs the daemon as much as starting a program.
const beat = 20 * time.Millisecond

// onBeat returns the last beat before a time.
func onBeat(t time.Time) time.Time { return t.Add(-time.Duration(t.UnixNano() % int64(beat))) }

// runMethodOnce runs the method once, or probes the agent.
func runMethodOnce(ctx context.Context, c Config, m *cluster.ApplicationMonitor, timeout time.Duration) (Kind, string) {
	if m.Type == TypeAgent {
		state, detail := lookAtAgent(ctx, c, m)
		switch state {
		case StateRunning:
			return seenWell, detail
		case StateStopped:
			return Died, detail
		}
		return Unhealthy, detail
	}
	if c.Run == nil {
		return Unhealthy, fmt.Sprintf("internal error: monitor %s cannot run its method", m.Name)
	}
	signal := cmp.Or(m.HungSignal, DefaultHungSignal)
	out, doubt := c.runProving(ctx, m, Method{Op: "monitor", Path: m.MonitorMethod, Args: m.MonitorArgs, Timeout: timeout, Signal: signal})
	switch {
	case doubt != "":
		return unproven, fmt.Sprintf("monitor %s: %s: %v", m.Name, doubt, out.Err)
	case out.Hung:
		return Hung, fmt.Sprintf("monitor %s: %s did not end within %s", m.Name, m.MonitorMethod, timeout)
	case out.Err != nil:
		return Unhealthy, fmt.Sprintf("monitor %s: %v", m.Name, out.Err)
	}
	return seenWell, fmt.Sprintf("monitor %s: %s ended with 0", m.Name, m.MonitorMethod)
}

// startupPause returns how long to wait between two checks of an application that has been coming up for so long. Commands
// and child groups wait for its first pass, which is thus noticed at most a tenth late.
func startupPause(m *cluster.ApplicationMonitor, since time.Duration) time.Duration {
	return min(interval(m), max(min(since/10, Stabilization(m)/20), 100*time.Millisecond))
}

// AwaitStartup waits after a start until every startup monitor reports that the application is up. The start fails if a
// monitor does not do so within its stabilization time.
func AwaitStartup(ctx context.Context, c Config) error { return awaitAll(ctx, c, startup) }

// AwaitWell does the same with the other monitors. A start script may succeed although it has started nothing.
func AwaitWell(ctx context.Context, c Config) error {
	return awaitAll(ctx, c, func(m *cluster.ApplicationMonitor) bool { return !startup(m) })
}

func awaitAll(ctx context.Context, c Config, chosen func(*cluster.ApplicationMonitor) bool) error {
	var errs []error
	limits := map[int]context.Context{} // all begin now
	for i := range c.Monitors {
		if m := &c.Monitors[i]; chosen(m) {
			limit, cancel := iostall.WithTimeout(iostall.With(ctx, c.Data), Stabilization(m))
			defer cancel()
			limits[i] = limit
		}
	}
	for i := range c.Monitors {
		if limit, ok := limits[i]; ok {
			errs = append(errs, awaitUp(limit, c, &c.Monitors[i]))
		}
	}
	return errors.Join(errs...)
}

// probeStarted probes an application that this node has just started, so that the start's processes are known.
func probeStarted(ctx context.Context, c Config, m *cluster.ApplicationMonitor) (State, string) {
	if !m.WatchesStart() {
		return probeOnce(ctx, c, m)
	}
	if _, ok := ownOldest(ctx, c); !ok {
		return StateStopped, fmt.Sprintf("monitor %s: the start script left no process", m.Name)
	}
	return StateRunning, ""
}

func awaitUp(ctx context.Context, c Config, m *cluster.ApplicationMonitor) error {
	last, doubted, first := "its state was not checked", false, time.Now()
	for {
		state, detail := probeStarted(ctx, c, m)
		if state == StateRunning {
			return nil
		}
		if ctx.Err() == nil {
			last, doubted = detail, state == stateUnproven
		}
		if startHasFailed(ctx, c, m) {
			return fmt.Errorf("application %s has failed just after its start: %s", c.App.Name, last)
		}
		pause := startupPause(m, time.Since(first))
		if m.Type == TypeProcess {
			pause = on().scanPause()
		}
		if sleep.For(ctx, pause) != nil {
			if doubted && longRunning(m) && over(ctx) {
				return nil // the watch goes on asking, and shows the doubt
			}
			return fmt.Errorf("application %s did not come up within %s: %s: %w", c.App.Name, Stabilization(m), last, context.Cause(ctx))
		}
	}
}

// A State is the result of running the monitors once. The values match those of a probe.
type State string

// The states.
const (
	StateRunning  State = "running"
	StateStopped  State = "stopped"
	StateDegraded State = "degraded"
	StateUnknown  State = "unknown"

	stateUnproven State = "unproven" // of one monitor, whose failure does not count
)

// Look runs all monitors once. Unknown with an empty message means that there is no monitor.
func Look(ctx context.Context, c Config) (State, string) {
	if len(c.Monitors) == 0 {
		return StateUnknown, ""
	}
	count := map[State]int{}
	var says []string
	silent := 0
	for i := range c.Monitors {
		if c.Monitors[i].WatchesStart() { // the caller knows those processes itself
			silent++
			continue
		}
		state, detail := probeOnce(ctx, c, &c.Monitors[i])
		count[state]++
		says = append(says, detail)
	}
	text := strings.Join(says, "; ")
	switch asked := len(c.Monitors) - silent - count[stateUnproven]; {
	case asked == 0:
		return StateUnknown, text
	case asked == count[StateRunning]:
		return StateRunning, text
	case asked == count[StateStopped] && silent == 0:
		return StateStopped, text
	}
	if count[StateRunning]+count[StateDegraded] > 0 {
		return StateDegraded, text
	}
	return StateUnknown, text
}

func lookAtAgent(ctx context.Context, c Config, m *cluster.ApplicationMonitor) (State, string) {
	if c.Look == nil {
		return StateUnknown, fmt.Sprintf("monitor %s: the application has no agent", m.Name)
	}
	return c.Look(ctx, m.Depth)
}

func probeOnce(ctx context.Context, c Config, m *cluster.ApplicationMonitor) (State, string) {
	switch m.Type {
	case TypeProcess:
		return probeProcesses(ctx, c, m)
	case TypeAgent:
		return lookAtAgent(ctx, c, m)
	case cluster.MonitorPort, cluster.MonitorURL:
		return probeEndpoint(ctx, c, m)
	}
	kind, detail := runMethodOnce(ctx, c, m, interval(m))
	switch {
	case ctx.Err() != nil:
		return StateUnknown, fmt.Sprintf("monitor %s did not report: %v", m.Name, context.Cause(ctx))
	case kind == seenWell:
		return StateRunning, detail
	case kind == unproven:
		return stateUnproven, detail
	case kind == Hung:
		return StateUnknown, detail
	}
	return StateStopped, detail
}
