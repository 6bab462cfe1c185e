package daemon

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Hundreds of jobs that work at once crowd out the loop, and a node whose loop is late loses its lease. But a job may
// also just wait for a program, for minutes, and must not hold back others then. So after a first wave they begin in
// batches, and only a few begin while the processors are busy: each start also gives work to all that watches the groups.
const (
	firstWave  = 64
	jobBatch   = 4
	quickBatch = 25 * time.Millisecond
	slowBatch  = time.Second
	// crowd is the number of goroutines that may wait for a processor.
	crowd = 8
)

// A throttle decides how many starts and planned stops may begin.
type throttle struct {
	runnable           func() int // see Options; may be nil
	batchAt, slowUntil lease.Instant
	holdsBack          bool // in the last pass
	leaseLate          bool
}

// passed takes the duration of a pass of the loop.
func (t *throttle) passed(now lease.Instant, took time.Duration) {
	if took > slowPass {
		t.slowUntil = now.Add(slowPass)
	}
}

// admit returns how many of the wanted jobs may begin beside those that are working.
func (t *throttle) admit(wanted, working int, now lease.Instant) int {
	room := max(firstWave-working, 0)
	if t.holdsBack || t.leaseLate {
		room = 0
	}
	if since := now.Sub(t.batchAt); wanted > room && (room+working == 0 || since >= slowBatch || since >= quickBatch && !t.crowded(now)) {
		room, t.batchAt = room+jobBatch, now
	}
	t.holdsBack = wanted > room
	return min(wanted, room)
}

func (t *throttle) crowded(now lease.Instant) bool {
	return t.leaseLate || now < t.slowUntil || t.runnable != nil && t.runnable() > crowd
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
