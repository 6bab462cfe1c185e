package resources

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The limit of a stop is made for a database that writes its buffers, and may be a quarter of an hour. An application
// that hangs would use all of it, while its clients wait. So one that has failed, and does nothing while it should
// stop, is killed early. That costs a database a crash recovery, which the end of the limit would cost it too, and no
// confirmed write. An application that has not failed keeps its time, because it may be waiting for its clients.

const (
	hungAfter = 20 * time.Second
	hungLook  = time.Second
)

type failedKey struct{}

// WithFailed tells the stops under the context which applications their monitors have found failed.
func WithFailed(ctx context.Context, apps ...string) context.Context {
	return context.WithValue(ctx, failedKey{}, apps)
}

// endIfHung watches a stop that is about to begin, until the caller calls the result. A replicated database is left to
// its executor, which knows what a kill means for the copies.
func (wk *Worker) endIfHung(ctx context.Context, r executor.Resource) (done func()) {
	failed, _ := ctx.Value(failedKey{}).([]string)
	x, ok := wk.needs.Executors[r.Kind].(executor.Describer)
	if !ok || host.OnAIX() || r.App == nil || replica.Is(r) || !slices.Contains(failed, r.Name) {
		return func() {}
	}
	first, _ := wk.firstStops.LoadOrStore(r.Name, executor.Ticks())
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if sleep.For(ctx, hungLook) != nil { // most stops are over by then
			return
		}
		if m, err := x.Describe(ctx, r); err == nil && m.Processes != nil && wk.awaitIdle(ctx, r.Group, m.Processes) {
			began, _ := first.(uint64)
			wk.killHung(r, m.Processes(), began)
		}
	}()
	return func() { cancel(); <-ended }
}

// awaitIdle waits until the processes have done nothing for hungAfter. It returns false if the context ends first.
func (wk *Worker) awaitIdle(ctx context.Context, group string, processes func() []int) bool {
	var m proc.Meter
	for since := time.Now(); sleep.For(ctx, hungLook) == nil; {
		if !m.Works(processes()) {
			if time.Since(since) < hungAfter {
				continue
			}
			if !iostall.Await(ctx) && !wk.AwaitDisks(ctx, group) { // asynchronous I/O waits for a stalled disk unseen
				return ctx.Err() == nil
			}
		}
		since = time.Now()
		m.Restart()
	}
	return false
}

// killHung kills the processes that are older than the stop. The stop's own commands go on and decide its result,
// because they may be waiting for something else, such as a container.
func (wk *Worker) killHung(r executor.Resource, pids []int, stopBegan uint64) {
	killed := 0
	for _, pid := range pids {
		if s := proc.System.Stat(pid); pid > 1 && s.Alive && s.Started < stopBegan && syscall.Kill(pid, syscall.SIGKILL) == nil {
			killed++
		}
	}
	if killed > 0 {
		text := fmt.Sprintf("application %s has failed, and did nothing for %.0f s when it should stop, so its processes on node %s were killed",
			r.Name, hungAfter.Seconds(), wk.Name())
		wk.Log().Warn("a hung application was killed", "application", r.Name, "processes", killed)
		wk.Submit(&state.Command{Note: &state.Note{Event: state.EventConfigTooLong, Node: wk.Name(), Group: r.Group, Sentence: text}})
	}
}
