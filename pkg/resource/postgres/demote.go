package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// While a standby waits to take over, a shutdown has these limits. See pgserver.Shutdown.
const (
	hurriedGrace = 500 * time.Millisecond
	hurriedStuck = 3 * time.Second
)

const (
	// calmGrace is for consumers and the archiver when no standby waits.
	calmGrace = 10 * time.Second
	// fileLimit bounds a change to a small file, and an entry in the log.
	fileLimit = 5 * time.Second
)

// Stop demotes a primary, and leaves a standby alone. If the shutdown fails, it ends the server's processes.
func (x *Applications) Stop(ctx context.Context, r executor.Resource) executor.Result {
	ctx, a := x.enter(ctx, r)
	return a.act(ctx, a.stop)
}

func (a app) stop(ctx context.Context) executor.Result {
	began := time.Now()
	rec, err := a.records.Load(a.r)
	if res := a.Probe(ctx, a.r); res.Status == executor.Stopped && rec.State == "" && err == nil {
		return res // without the turn, which a long copy may have
	}
	defer a.watch.interrupt()()
	release, err := a.take(ctx)
	if err != nil {
		return a.unknown(err)
	}
	defer release()
	if a.Probe(ctx, a.r).Status == executor.Running {
		_ = unlessPanics(ctx, func() error { a.demote(ctx); return nil }) // halt ends what is left
	}
	if s, err := a.sight(ctx); err != nil || s.Role != pgserver.Standby || a.Probe(ctx, a.r).Status != executor.Stopped {
		err = a.halt(ctx)
		if err != nil {
			return a.unknown(err)
		}
	}
	if err := a.records.Save(a.r, executor.AppRecord{}); err != nil {
		return a.unknown(err)
	}
	res := a.Probe(context.WithoutCancel(ctx), a.r)
	if res.Status != executor.Stopped {
		res.Err = fmt.Errorf("after its demotion, %s", res.Detail)
		return res
	}
	return a.result(executor.Stopped, "was demoted in %s", time.Since(began).Round(time.Millisecond))
}

// demote shuts the primary down, and tells the log what the next one must have.
func (a app) demote(ctx context.Context) {
	v, s := a.view(), a.server()
	limit := a.limitOf(ctx, "demote")
	var before pgserver.LSN
	a.watch.with(func(l *standbyTracker) { before = l.seen.Flushed.Whole() })
	if v.Planned { // the shutdown then has little to write, and clients are served meanwhile
		ctx, cancel := context.WithTimeout(ctx, limit/2)
		if s.Checkpoint(ctx) == nil {
			_ = a.observe(ctx, s) // otherwise the last answer will do
		}
		cancel()
	}
	a.shutDown(ctx, a.shutdownOf(v, limit), "stop_escalate", limit/2)
	if v.Holder != v.Self || a.dir.Halt(ctx) != nil {
		return
	}
	if err := a.handOver(ctx, v, s, before); err != nil {
		a.log.Warn("the primary's last position is not recorded", "application", a.r.Name, "cause", err.Error())
	}
}

// shutdownOf hurries the shutdown if another copy is current.
func (a app) shutdownOf(v replica.View, limit time.Duration) pgserver.Shutdown {
	how := pgserver.Shutdown{Grace: calmGrace, Stuck: limit}
	if slices.ContainsFunc(others(v), v.Copies.IsCurrent) {
		how.Grace, how.Stuck = hurriedGrace, hurriedStuck
	}
	a.watch.with(func(l *standbyTracker) {
		for _, s := range l.seen.Senders {
			if slices.ContainsFunc(v.Nodes, func(n string) bool { return strings.EqualFold(n, s.Name) && v.Copies.IsCurrent(n) }) {
				how.Standbys = append(how.Standbys, s.PID)
			} else {
				how.Consumers = append(how.Consumers, s.PID)
			}
		}
	})
	return how
}

// shutDown ends the fast shutdown after the limit, or after the seconds in a parameter of that name.
func (a app) shutDown(ctx context.Context, how pgserver.Shutdown, param string, limit time.Duration) {
	if seconds, err := strconv.Atoi(a.r.App.Params[param]); err == nil {
		limit = time.Duration(seconds) * time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, _ = unlessHung(ctx, func() (none struct{}, _ error) {
		a.dir.ShutDown(ctx, how)
		return none, nil
	})
}

// handOver promises every commit of a primary that was stopped on purpose. One that had to leave may have lost its
// standby first, and promises only what it has confirmed. before is a position from before the shutdown.
func (a app) handOver(ctx context.Context, v replica.View, s pgserver.Server, before pgserver.LSN) error {
	ctx, cancel := context.WithTimeout(ctx, fileLimit)
	defer cancel()
	if !v.Planned {
		var confirmed pgserver.Point
		if a.watch.with(func(l *standbyTracker) { confirmed = pgserver.Point{Timeline: l.seen.Timeline, At: l.confirmed} }); confirmed.At == 0 {
			return nil
		}
		return a.announcePromise(v, confirmed, "")
	}
	last, err := unlessHung(ctx, func() (pgserver.Point, error) {
		a.watch.observing.Lock()
		defer a.watch.observing.Unlock()
		last, err := a.dir.LastCommit(before)
		return last, errors.Join(err, s.SetTail(ctx, pgserver.Tail{}), s.SyncTail())
	})
	if last.At == 0 {
		return err
	}
	return errors.Join(err, a.announcePromise(v, last, ""), a.announceStop(ctx, v), a.o.Cluster.Flush(ctx, a.r.Group))
}

// halt leaves no process of the server, and no way for it to come up writable. The caller has the turn.
func (a app) halt(ctx context.Context) error {
	err := errors.Join(a.dir.Halt(ctx), a.o.Runner.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(a.r), 0, 0))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fileLimit)
	defer cancel()
	_, err = unlessHung(ctx, func() (none struct{}, _ error) {
		return none, unlessPanics(ctx, func() error { return a.server().Secure(ctx) })
	})
	if err != nil { // a failed disk must not hold the group here; the standby's start tries again
		a.log.Warn("the stopped server cannot be marked as a standby", "application", a.r.Name, "cause", err.Error())
	}
	return a.records.Save(a.r, executor.AppRecord{})
}

// Rest stops the standby, and returns nil once none of its processes is left.
func (x *Applications) Rest(ctx context.Context, r executor.Resource) error {
	ctx, a := x.enter(ctx, r)
	return a.act(ctx, func(ctx context.Context) executor.Result {
		release, err := a.take(ctx)
		if err != nil {
			return executor.Result{Err: err}
		}
		defer release()
		return executor.Result{Err: a.stopStandby(ctx)}
	}).Err
}

// stopStandby is Rest for a caller that has the turn.
func (a app) stopStandby(ctx context.Context) error {
	switch s, err := a.sight(ctx); {
	case err != nil:
		return err
	case s.Role == pgserver.Primary:
		return fmt.Errorf("application %s is running as the primary", a.r.Name)
	case s.Role == pgserver.Down && a.checkFirstStart() != nil: // halt would mark it as a standby
		return nil
	case s.Role == pgserver.Standby:
		a.shutDown(ctx, pgserver.Shutdown{Stuck: calmGrace}, "stop_escalate_in_slave", a.limitOf(ctx, "stop")*3/4)
	}
	a.announceCheckpoint(ctx, a.view()) // the shutdown has made one
	return a.halt(ctx)
}
