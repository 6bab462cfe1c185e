package daemon

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Hundreds of jobs that work at once crowd out the loop, and a node whose loop is late loses its lease. But a job may
// also just wait for a program, for minutes, and must not hold back others then. So beyond freeJobs they begin in
// batches, which are rare while passes are slow. While the lease is late, no jobs are free either.
const (
	freeJobs   = 64
	jobBatch   = 8
	quickBatch = 100 * time.Millisecond
	slowBatch  = time.Second
)

// A throttle decides how many starts and planned stops may begin.
type throttle struct {
	batchAt, slowUntil lease.Instant
	holdsBack          bool // in the last pass
	leaseLate          bool
}

// passed takes the duration of a pass of the loop.
func (t *throttle) passed(now lease.Instant, took time.Duration) {
	if took > slowPass {
		t.slowUntil = now.Add(slowBatch)
	}
}

// admit returns how many of the wanted jobs may begin beside those that are working.
func (t *throttle) admit(wanted, working int, now lease.Instant) int {
	room, pause := max(freeJobs-working, 0), quickBatch
	if now < t.slowUntil {
		pause = slowBatch
	}
	if t.leaseLate {
		room, pause = max(jobBatch-working, 0), slowBatch
	}
	if wanted > room && now.Sub(t.batchAt) >= pause {
		room, t.batchAt = room+jobBatch, now
	}
	t.holdsBack = wanted > room
	return min(wanted, room)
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
