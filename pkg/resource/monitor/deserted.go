package monitor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A monitor method may report success for ever, because it is a placeholder or has been silenced. When the
// application's last own process exits, the method is run immediately. If it reports a failure, that is handled as
// usual. If it still reports success, nothing is restarted. The start script may have handed the server to a supervisor
// and left only a short job of its own, and then there is only a remark. If that cannot be so, a failure is reported.
// The same goes for a start that leaves no process although the application has had some before.

// deserted is the finding that the application has failed although its monitor passes. The watch continues.
const deserted Kind = "deserted"

// forgivenGap is how long an application may have no process at all while it replaces itself.
const forgivenGap = 200 * time.Millisecond

// lastDeath returns a channel that is closed when the last of the application's own processes exits. If it has none
// after stabilization and none is expected, something else runs it and nothing is reported.
func lastDeath(ctx context.Context, c Config, patience time.Time, expected bool) <-chan struct{} {
	gone := make(chan struct{})
	if c.Own == nil {
		return gone
	}
	go func() {
		if sleep.For(ctx, time.Until(patience)) != nil {
			return
		}
		had, last := c.Memory.sawProcess() || expected, 0
		for ctx.Err() == nil {
			oldest, ok := oldestOf(c.Own(ctx))
			if !ok && had && sleep.For(ctx, forgivenGap) == nil {
				oldest, ok = oldestOf(c.Own(ctx))
			}
			if !ok {
				if had && ctx.Err() == nil {
					c.Memory.noteLife(func(l *life) { l.last = cmp.Or(last, l.last) })
					close(gone)
				}
				return
			}
			if had, last = true, oldest.pid; oldest.argv0 == c.App.StartScript || slices.Contains(oldest.args, c.App.StartScript) {
				last = 0 // a job of the script, which is meant to end
			}
			c.Memory.noteProcess()
			c.Memory.noteLife(func(l *life) { l.last = 0 })
			// The oldest process usually lives longest, so waiting for it avoids reading the table for each short-lived
			// one.
			if _, err := awaitDeath(ctx, []process{oldest}); err != nil && sleep.For(ctx, time.Second) != nil {
				return
			}
		}
	}()
	return gone
}

func oldestOf(pids []int) (process, bool) {
	var all []process
	for _, pid := range pids {
		if p, ok := processOf(pid); ok {
			all = append(all, p)
		}
	}
	if len(all) == 0 {
		return process{}, false
	}
	return slices.MinFunc(all, func(a, b process) int { return cmp.Or(cmp.Compare(a.started, b.started), cmp.Compare(a.pid, b.pid)) }), true
}

// healthWatch holds watchHealth's state about the application's processes.
type healthWatch struct {
	c        Config
	before   Proof    // from the application's last run, here or on another node
	programs []string // of this run
	presumed []string
	gone     <-chan struct{}
	crashed  <-chan struct{} // see watchCrashes
	passed   bool            // the method has passed before
	alarm    bool            // the absence of processes was noticed
	failed   bool            // it was reported as a failure
}

func newHealthWatch(ctx context.Context, c Config, m *cluster.ApplicationMonitor, patience time.Time) *healthWatch {
	h := &healthWatch{c: c}
	if c.Proofs != nil && c.Programs != nil && c.Own != nil && m.Type != TypeAgent {
		h.before, h.programs = c.Proofs.Of(Subject{c.App.Name, m.Name}), c.Programs()
	}
	if c.Presumed != nil {
		h.presumed = c.Presumed()
	}
	h.gone = lastDeath(ctx, c, patience, h.before.Processes)
	return h
}

func (h *healthWatch) isGone() bool {
	select {
	case <-h.gone:
		return true
	default:
		return false
	}
}

// well draws the conclusions from a successful method.
func (h *healthWatch) well(ctx context.Context, w *Watcher, m *cluster.ApplicationMonitor, detail string, tell func(Kind, string)) {
	// A stranger takes the clients' data, so the first pass does not wait for the stabilization time to look for one.
	gone, early := h.isGone(), !h.passed && h.before.Processes && !h.c.Memory.sawProcess()
	if h.passed = true; !gone && !early && !h.failed {
		return
	}
	if _, back := oldestOf(h.c.Own(ctx)); back { // somebody may have started it again
		if h.failed {
			tell(seenWell, detail)
		}
		if h.alarm, h.failed = false, false; gone {
			h.gone = lastDeath(ctx, h.c, time.Time{}, false)
		}
		h.c.Memory.remark(func(r *Remarks) { r.PassingAlone = "" })
		return
	}
	if h.alarm || ctx.Err() != nil {
		return
	}
	why := h.failure(m, gone)
	h.alarm, h.failed = gone || why != "", why != ""
	switch {
	case h.failed:
		tell(deserted, why)
	case !gone:
	case h.c.Memory.sawProcess():
		h.c.Memory.remark(func(r *Remarks) { r.PassingAlone = m.Name })
		w.log.Warn("the last process that the start left has ended, but the monitor passes", "monitor", m.Name)
		w.notify(ctx, m, "the last process of application "+h.c.App.Name+" has ended, but monitor "+m.Name+" reports no failure")
	default: // a supervisor runs it now, so no process is expected any more
		h.before, h.alarm, h.gone = Proof{}, false, nil
	}
}

// failure says why an application without processes has failed although its monitor passes. It is empty if that is not
// certain. settled means that the stabilization time is over.
func (h *healthWatch) failure(m *cluster.ApplicationMonitor, settled bool) string {
	if h.c.Heirless == nil {
		return ""
	}
	app, seen := h.c.App.Name, h.c.Memory.lifeSeen()
	if h.c.Memory.sawProcess() {
		if heirless, _ := h.c.Heirless(h.programs); !heirless || seen.last == 0 {
			return ""
		}
		return fmt.Sprintf("process %d, the last of application %s, has ended, but it is not restarted because monitor %s still passes", seen.last, app, m.Name)
	}
	switch heirless, strangers := h.c.Heirless(h.before.Programs); {
	case len(strangers) > 0:
		return fmt.Sprintf("the start of application %s has left no process, and another instance may answer monitor %s and the clients: "+
			"end the processes %v, which ran before that start", app, m.Name, strangers)
	case heirless && settled && seen.ours:
		return fmt.Sprintf("the start of application %s has left no process, unlike its last start, so something else makes monitor %s pass", app, m.Name)
	}
	return ""
}

// prove records whether the healthy application has processes. A failure says nothing about that.
func (h *healthWatch) prove(m *cluster.ApplicationMonitor) {
	saw := h.c.Memory.sawProcess()
	if h.failed || h.before.Processes && !saw { // or nobody has looked yet
		return
	}
	h.c.keep(m, func(p *Proof) {
		p.Presumed = h.presumed
		if p.Processes, p.Programs = saw && !h.alarm, nil; p.Processes {
			p.Programs = h.programs
		}
	})
}

// sleepUntil waits for the next check, and returns early if the last process exits or the main one crashes.
func (h *healthWatch) sleepUntil(ctx context.Context, next time.Time) bool {
	gone := h.gone
	select {
	case <-gone:
		gone = nil // known already
	default:
	}
	t := time.NewTimer(time.Until(next))
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-gone:
	case <-h.crashed:
	case <-t.C:
	}
	return true
}
