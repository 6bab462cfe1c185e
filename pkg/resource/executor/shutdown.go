package executor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The commonest stop command sends a signal and exits, and the application then saves its data. So what the command
// leaves gets the rest of the stop's time. It gets no signal either, because many servers take a second one as the
// order to abort, and a signal to a child would end the very command that saves. But nobody may have told a process to
// end, and the group should not wait for that one. So SIGTERM is sent in two cases:
//
//   - to all that is left, if it is seen to take no part in a shutdown (see Shutdown.untold);
//   - at half time, to the first processes, if they handle it and do not work.

const (
	// helperAfter is how long helpers may outlive their server before they get SIGTERM.
	helperAfter = 500 * time.Millisecond
	// asleepAfter is how long a server may sleep on after its stop command. It may look for its order only now and then.
	asleepAfter = 3 * time.Second
)

// A Shutdown follows one stop of the processes of a scope.
type Shutdown struct {
	run    *Runner
	scope  Scope
	before map[int]vitals // empty where the system does not show them
}

// vitals are what a process shows of its part in a shutdown.
type vitals struct {
	parent  int
	handles bool   // it catches or ignores SIGTERM
	naps    uint64 // grows whenever it has run; 0 if unknown
}

// BeginShutdown looks at the scope's processes. Call it before their stop command.
func (r *Runner) BeginShutdown(ctx context.Context, s Scope) *Shutdown {
	d := &Shutdown{run: r, scope: s}
	if !InHaste(ctx) && showsVitals() {
		pids, _ := r.Processes(s) // without them, no process counts as untold
		d.before = vitalsOf(pids)
	}
	return d
}

// Terminate sends SIGTERM to all processes, in place of a stop command.
func (d *Shutdown) Terminate() {
	pids, _ := d.run.Processes(d.scope) // Await reports an error
	terminate(pids)
	d.before = nil
}

func terminate(pids []int) {
	signalAll(pids, syscall.SIGTERM)
	signalAll(pids, syscall.SIGCONT) // a stopped process handles no signal
}

// Await waits until the processes have ended, and returns those that the caller is to kill: at the limit, or as soon as
// the stop is in haste. After an error nothing may be killed, because another stop will follow this one.
func (d *Shutdown) Await(ctx context.Context, limit time.Duration) (left []int, err error) {
	limited, cancel := iostall.WithTimeout(ctx, limit)
	defer cancel()
	wait, cancel := WhilePatient(limited)
	defer cancel()
	began, asked, gone := time.Now(), false, false
	var effort effortMeter
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, max(50*time.Millisecond, time.Since(began)/50)) {
		if left, err = d.run.Processes(d.scope); err != nil {
			return nil, fmt.Errorf("find the processes of %s: %w", d.scope, err)
		}
		heirs, _ := d.run.presumed.living(scopePath(d.scope)) // they get no signal here, but the unmount would kill them
		// A listing takes time, so it misses both a process that forks and ends meanwhile, and its child. The next one has that.
		wasGone := gone
		if gone = len(left) == 0 && len(heirs) == 0; gone && wasGone {
			return nil, nil
		} else if gone {
			continue
		}
		if !asked && len(left) > 0 && wait.Err() == nil {
			switch idle, waited := effort.idleFor(left), time.Since(began); {
			case d.untold(left, idle):
				asked = true
				terminate(left)
			case waited >= limit/2 && idle >= min(asleepAfter, limit/4):
				asked = true
				terminate(d.listeners(left))
			}
		}
		if sleep.For(wait, on().rest(pause)) == nil {
			continue
		}
		if !InHaste(ctx) && (limited.Err() == nil || errors.Is(context.Cause(ctx), context.Canceled)) {
			return nil, fmt.Errorf("the wait for the processes of %s was interrupted: %w", d.scope, context.Canceled)
		}
		return left, nil
	}
}

// untold reports whether the stop command has passed all of the remaining processes by. Either none of them has run
// since, or the command has ended a server, and they are older helpers that SIGTERM simply ends.
func (d *Shutdown) untold(left []int, idle time.Duration) bool {
	if len(d.before) == 0 || idle < helperAfter {
		return false
	}
	now, asleep, plain := vitalsOf(left), true, true
	for pid, v := range now {
		was, old := d.before[pid]
		asleep = asleep && old && v.naps != 0 && v.naps == was.naps
		if isFirst(now, pid) {
			plain = plain && old && !was.handles
		}
	}
	for pid := range d.before {
		if isFirst(d.before, pid) && !slices.Contains(left, pid) {
			return asleep || plain
		}
	}
	return asleep && idle >= asleepAfter
}

// isFirst reports whether a process has no parent among the others.
func isFirst(all map[int]vitals, pid int) bool {
	_, has := all[all[pid].parent]
	return !has
}

// listeners returns the first processes, without those that SIGTERM is known to kill.
func (d *Shutdown) listeners(left []int) (pids []int) {
	table, _ := on().table(left)
	now := vitalsOf(left)
	for _, p := range table {
		if v, known := now[p.pid]; !slices.Contains(left, p.parent) && (!known || v.handles) {
			pids = append(pids, p.pid)
		}
	}
	return pids
}
