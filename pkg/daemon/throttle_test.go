package daemon

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestThrottleFollowsThePassesAndNeverCloses(t *testing.T) {
	for _, c := range []struct {
		pass     time.Duration
		late     bool
		runnable int
		begun    int // after five seconds in which no job has ended
	}{
		{time.Millisecond, false, crowd, firstWave + 200*jobBatch},
		{time.Millisecond, false, crowd + 1, firstWave + 5*jobBatch},
		{2 * slowPass, false, 0, firstWave + 5*jobBatch},
		{time.Millisecond, true, 0, 5 * jobBatch},
	} {
		th := throttle{leaseLate: c.late, runnable: func() int { return c.runnable }}
		working, began := 0, lease.Instant(time.Hour)
		for now := began; now.Sub(began) < 5*time.Second; now = now.Add(5 * time.Millisecond) {
			th.passed(now, c.pass)
			working += th.admit(1000-working, working, now)
		}
		if working != c.begun || !th.holdsBack {
			t.Errorf("%+v: %d jobs have begun", c, working)
		}
	}
	var th throttle
	if got := th.admit(firstWave, 0, 0); got != firstWave || th.holdsBack {
		t.Errorf("only %d of a few jobs may begin", got)
	}
}

func TestJobsThatEndMakeNoRoomForASecondWave(t *testing.T) {
	th, now := throttle{runnable: func() int { return 100 }}, lease.Instant(time.Hour)
	th.admit(1000, 0, now)
	if got := th.admit(900, jobBatch, now.Add(slowBatch/2)); got != 0 {
		t.Errorf("%d jobs begin beside a crowd", got)
	}
	if got := th.admit(900, 0, now.Add(slowBatch/2)); got != jobBatch {
		t.Errorf("%d jobs begin when all have ended", got)
	}
}

func TestStopsUnderAnEndingLeaseNeverWait(t *testing.T) {
	planned, own := nodeplan.LocalAction{Kind: nodeplan.DoStop, Group: "g", Since: 7}, nodeplan.LocalAction{Kind: nodeplan.DoStop, Group: "g"}
	starting := map[string]nodeplan.LocalGroup{"g": {Busy: nodeplan.Starting}}
	if !mayWait(planned, &nodeplan.LocalView{}) || mayWait(own, &nodeplan.LocalView{}) {
		t.Error("only a stop that the log has asked for may wait")
	}
	for _, local := range []nodeplan.LocalView{{Soft: true}, {Isolated: true}, {Groups: starting}} {
		if mayWait(planned, &local) {
			t.Errorf("a stop waits in %+v", local)
		}
	}
}
