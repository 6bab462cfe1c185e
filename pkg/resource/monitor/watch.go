package monitor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A Watcher watches one application. It is safe for concurrent use.
type Watcher struct {
	c        Config
	log      *slog.Logger
	cancel   context.CancelFunc
	done     chan struct{}
	control  chan bool // true: suspend
	policies []RestartPolicy
	pace     pace // accessed only from the loop goroutine
	inVain   int  // likewise: requested restarts in a row after which it was not well

	mu        sync.Mutex
	suspended bool
	notifying sync.WaitGroup
}

// A finding is what a monitor tells the watcher's loop.
type finding struct {
	monitor int // index into Config.Monitors
	kind    Kind
	detail  string
}

// seenWell is the finding that an application is healthy. It is not reported as an event.
const seenWell Kind = "well"

// Watch starts watching an application that has just been started or, with Config.Running, is already running. It
// watches until the context is done or the application has failed permanently. An application without long-running
// monitors is not watched, and Done is closed immediately.
func Watch(ctx context.Context, c Config) *Watcher {
	ctx, cancel := context.WithCancel(ctx)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Report == nil {
		c.Report = func(Event) {}
	}
	if c.Judged == nil {
		c.Judged = func() {}
	}
	if c.Memory == nil {
		c.Memory = &Memory{}
	}
	if !c.Running {
		c.Memory.noteStart(true)
	}
	w := &Watcher{c: c, log: c.Logger.With("component", "monitor", "application", c.App.Name), cancel: cancel,
		done: make(chan struct{}), control: make(chan bool)}
	w.c.Monitors = nil
	for _, m := range c.Monitors {
		if longRunning(&m) {
			w.c.Monitors = append(w.c.Monitors, m)
			w.policies = append(w.policies, PolicyOf(&m))
		}
	}
	go func() {
		defer close(w.done)
		defer cancel()
		if len(w.c.Monitors) > 0 {
			w.loop(ctx)
		}
		w.notifying.Wait()
	}()
	return w
}

// Done is closed when watching has stopped.
func (w *Watcher) Done() <-chan struct{} { return w.done }

// Stop stops watching and waits until all of the watcher's work has finished.
func (w *Watcher) Stop() {
	w.cancel()
	<-w.done
}

// Suspend stops monitoring until Resume. Any restart in progress is ended first.
func (w *Watcher) Suspend() { w.set(true) }

// Resume restarts monitoring, with the same stabilization time as after a fresh start.
func (w *Watcher) Resume() { w.set(false) }

// Suspended reports whether monitoring is suspended.
func (w *Watcher) Suspended() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.suspended
}

func (w *Watcher) set(suspended bool) {
	select {
	case w.control <- suspended:
		w.mu.Lock()
		w.suspended = suspended
		w.mu.Unlock()
	case <-w.done:
	}
}

// loop runs the watch: it arms all monitors, handles the first failure, and arms them again.
func (w *Watcher) loop(ctx context.Context) {
	w.c.Memory.remark(func(r *Remarks) { r.PassingAlone, r.Untried = "", "" }) // those monitors may be gone
	running, pending := w.c.Running && !w.catchUp(ctx), map[int]bool{}         // pending: restarted after a failure, not yet found healthy
	if w.c.Suspect {
		for i := range w.c.Monitors {
			pending[i] = true
		}
	}
	for ctx.Err() == nil {
		w.c.Judged()
		began := time.Now()
		f, suspend, ok := w.round(ctx, running, pending)
		running = false
		ours := false
		switch {
		case suspend:
			if !w.suspendedUntilResume(ctx) {
				return
			}
		case !ok:
			return
		case w.restartedOnRequest(ctx, f, began, pending):
		case ctx.Err() != nil || !w.handle(ctx, f):
			return
		default:
			pending[f.monitor], ours = true, true
			w.c.Memory.noteRestart()
		}
		w.c.Memory.noteStart(ours)
	}
}

// round starts all monitors and returns the first failure. All monitors have stopped by the time it returns. The
// application has recovered once all pending monitors that can judge it find it well, because one of them may also pass
// while nothing runs.
func (w *Watcher) round(ctx context.Context, running bool, pending map[int]bool) (f finding, suspend, ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	findings := make(chan finding)
	began := time.Now()
	var wg sync.WaitGroup
	for i := range w.c.Monitors {
		wg.Go(func() { w.watch(ctx, i, findings) })
	}
	wg.Go(func() { w.watchTwins(ctx) })
	defer wg.Wait()
	defer cancel()
	var well *finding // the last one that ended a pending monitor's wait
	for {
		if well != nil && len(pending) == 0 {
			w.report(well.monitor, Recovered, "", well.detail)
			well = nil
		}
		select {
		case <-ctx.Done():
			return finding{}, false, false
		case suspend := <-w.control:
			if suspend {
				return finding{}, true, true
			}
		case f := <-findings:
			switch f.kind {
			case seenWell:
			case unproven:
				if len(pending) > 1 || well != nil { // otherwise no other monitor will speak for the application
					delete(pending, f.monitor)
				}
				continue
			case deserted, Blind:
				pending[f.monitor] = true
				w.notify(ctx, &w.c.Monitors[f.monitor], f.detail)
				if f.kind == Blind {
					w.report(f.monitor, Blind, "", f.detail)
				} else {
					w.report(f.monitor, Failed, ActionNotify, f.detail)
				}
				continue
			default:
				return f, false, true
			}
			since := time.Now()
			if stable := began.Add(Stabilization(&w.c.Monitors[f.monitor])); !running && stable.After(since) {
				since = stable // a process that has just appeared may still be starting
			}
			w.policies[f.monitor].Well(since)
			if pending[f.monitor] {
				delete(pending, f.monitor)
				well = &f
			}
		}
	}
}

func (w *Watcher) suspendedUntilResume(ctx context.Context) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case suspend := <-w.control:
			if !suspend {
				return true
			}
		}
	}
}

// watch runs one monitor until it finds a failure that calls for a restart.
func (w *Watcher) watch(ctx context.Context, i int, findings chan<- finding) {
	ctx = iostall.With(ctx, w.c.Data)
	m := &w.c.Monitors[i]
	doubted, told := false, false
	tell := func(kind Kind, detail string) {
		switch {
		case kind == seenWell:
			w.c.Memory.noteWell(m.Name)
			w.c.Judged()
		case kind == Blind, kind == unproven:
			w.c.Memory.noteBlind(m.Name, true)
			w.c.Judged()
		case kind != deserted && w.c.Memory.isUntried(m.Name):
			w.c.Memory.noteFailure(time.Time{})
			w.c.Memory.remark(func(r *Remarks) {
				if r.Untried == "" { // the first words stay, because each change would be written to the log
					r.Untried, r.UntriedSays = m.Name, detail
				}
			})
			if doubted = true; told {
				return
			}
			told, kind = true, unproven
			w.log.Warn("a new or changed monitor fails, and restarts nothing", "monitor", m.Name, "detail", detail)
			w.notify(ctx, m, "application "+w.c.App.Name+" is not restarted, because its new monitor has not passed yet: "+detail)
		}
		select {
		case findings <- finding{i, kind, detail}:
		case <-ctx.Done():
		}
	}
	for {
		pause := interval(m)
		switch {
		case m.Type == TypeProcess:
			pause = time.Second
			watchProcesses(ctx, w.c, m, w.c.Memory.patience(m), tell)
		case m.Asks():
			w.watchEndpoint(ctx, m, w.c.Memory.patience(m), tell)
		default:
			w.watchHealth(ctx, m, w.c.Memory.patience(m), tell)
		}
		if !doubted || sleep.For(ctx, pause) != nil {
			return
		}
		doubted = false
	}
}

// usedUp returns the message that no restart is left.
func usedUp(restarts int) string {
	switch restarts {
	case 0:
		return "it has no restarts"
	case 1:
		return "its only restart is used up"
	}
	return fmt.Sprintf("its %d restarts are used up", restarts)
}

// handle deals with a failure. It returns false if the application has failed permanently or the context is done.
func (w *Watcher) handle(ctx context.Context, f finding) bool {
	m := &w.c.Monitors[f.monitor]
	for {
		w.report(f.monitor, f.kind, "", f.detail)
		if w.awaitStorage(ctx) != nil {
			return false
		}
		policy := &w.policies[f.monitor]
		if policy.Failed(time.Now()) == GiveUp {
			w.notify(ctx, m, f.detail)
			w.report(f.monitor, Failed, action(m), fmt.Sprintf("application %s failed, and %s: %s",
				w.c.App.Name, usedUp(policy.Count), f.detail))
			return false
		}
		w.report(f.monitor, Restarting, "", fmt.Sprintf("restarting application %s (%d of %d): %s", w.c.App.Name, policy.Used(),
			policy.Count, f.detail))
		w.notify(ctx, m, f.detail)
		if !w.pace.wait(ctx, m, policy.Used()) {
			return false
		}
		err := w.restart(ctx, m)
		if ctx.Err() != nil {
			return false
		}
		if err == nil {
			return true
		}
		f.kind, f.detail = Died, fmt.Sprintf("the restart failed: %v", err)
		if errors.As(err, &Final{}) {
			w.notify(ctx, m, f.detail)
			w.report(f.monitor, Failed, action(m), fmt.Sprintf("application %s failed, and %s", w.c.App.Name, f.detail))
			return false
		}
	}
}

func (w *Watcher) restart(ctx context.Context, m *cluster.ApplicationMonitor) error {
	if w.c.Cleanup == nil || w.c.Restart == nil {
		return errors.New("internal error: the monitor cannot restart it")
	}
	if err := w.c.Cleanup(ctx, m.CleanupMethod); err != nil {
		return fmt.Errorf("clean up before the restart: %w", err)
	}
	if err := w.awaitStorage(ctx); err != nil { // the pause and the cleanup take time
		return err
	}
	if err := w.c.Restart(ctx, m.RestartMethod); err != nil {
		return fmt.Errorf("start again: %w", err)
	}
	return nil
}

func (w *Watcher) awaitStorage(ctx context.Context) error {
	if w.c.AwaitStorage != nil {
		w.c.AwaitStorage(ctx)
	}
	return ctx.Err()
}

// notify runs the notify method in another goroutine, so that nothing waits for a mail to be sent.
func (w *Watcher) notify(ctx context.Context, m *cluster.ApplicationMonitor, detail string) {
	if m.NotifyMethod == "" || w.c.Run == nil {
		return
	}
	w.notifying.Go(func() {
		out := w.c.Run(context.WithoutCancel(ctx), Method{Op: "notify", Path: m.NotifyMethod, Args: []string{w.c.App.Name, m.Name, detail},
			Timeout: defaultMethodTimeout})
		if out.Err != nil {
			w.log.Warn("the notify method failed", "monitor", m.Name, "cause", out.Err.Error())
		}
	})
}

func (w *Watcher) report(monitor int, kind Kind, action, detail string) {
	m := &w.c.Monitors[monitor]
	w.log.Info("application monitor", "monitor", m.Name, "event", string(kind), "detail", detail)
	w.c.Report(Event{App: w.c.App.Name, Monitor: m.Name, Kind: kind, Action: action, Detail: detail, FailedAt: w.c.Memory.failedAt()})
}
