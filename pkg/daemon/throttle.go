package daemon

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Hundreds of jobs that work at once crowd out the loop, and a node whose loop is late loses its lease. Jobs that begin one
// by one cannot share their looks at processes and addresses, and take three times as long. So they begin in waves, each
// when the last has ebbed. But a job may also just wait for a program, for minutes, and must not hold back others then. So a
// wave also begins once the processors have been free for a while, and a few jobs begin in any case.
const (
	wave, ebb = 64, 8
	calmFor   = 500 * time.Millisecond
	// A trickle of jobs begins at that interval.
	trickle, trickleEvery = 4, time.Second
	// crowd is the number of goroutines that may wait for a processor.
	crowd = 8
)

// A throttle decides how many starts and planned stops may begin.
type throttle struct {
	runnable        func() int    // see Options; may be nil
	begunAt, busyAt lease.Instant // when jobs last began, and the processors were last busy
	holdsBack       bool          // in the last pass
	leaseLate       bool
}

// passed takes the duration of a pass of the loop.
func (t *throttle) passed(now lease.Instant, took time.Duration) {
	if took > slowPass {
		t.busyAt = now
	}
}

// admit returns how many of the wanted jobs may begin beside those that are working.
func (t *throttle) admit(wanted, working int, now lease.Instant) (room int) {
	if t.holdsBack && t.runnable != nil && t.runnable() > crowd {
		t.busyAt = now
	}
	switch {
	case t.leaseLate:
		room = ebb - working
	case !t.holdsBack, working <= ebb:
		room = wave - working
	case now.Sub(max(t.begunAt, t.busyAt)) >= calmFor:
		room = wave
	}
	if now.Sub(t.begunAt) >= trickleEvery {
		room = max(room, trickle)
	}
	if room = min(wanted, max(room, 0)); room > 0 {
		t.begunAt = now
	}
	t.holdsBack = wanted > room
	return room
}

// throttled returns the actions without the jobs that must wait. The next plan asks for those again.
func (t *throttle) throttled(actions []nodeplan.LocalAction, local *nodeplan.LocalView, working int) []nodeplan.LocalAction {
	var now, jobs []nodeplan.LocalAction
	for _, a := range actions {
		if mayWait(a, local) {
			jobs = append(jobs, a)
		} else {
			now = append(now, a)
		}
	}
	if admitted := t.admit(len(jobs), working, local.Now); admitted < len(jobs) {
		return append(jobs[:admitted], now...)
	}
	return actions
}

// mayWait reports whether the action begins a job on which no lease depends.
func mayWait(a nodeplan.LocalAction, local *nodeplan.LocalView) bool {
	return a.Kind == nodeplan.DoStart ||
		a.Kind == nodeplan.DoStop && a.Since != 0 && !local.Soft && !local.Isolated && local.Groups[a.Group].Busy == nodeplan.Idle
}
