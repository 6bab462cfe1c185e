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
		{time.Millisecond, false, crowd, 10 * wave},
		{time.Millisecond, false, crowd + 1, wave + 4*trickle},
		{2 * slowPass, false, 0, wave + 4*trickle},
		{time.Millisecond, true, 0, ebb + 4*trickle},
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
	if got := th.admit(wave, 0, 0); got != wave || th.holdsBack {
		t.Errorf("only %d of a few jobs may begin", got)
	}
}

func TestNextWaveWaitsForTheEbb(t *testing.T) {
	th, now := throttle{runnable: func() int { return 100 }}, lease.Instant(time.Hour)
	th.admit(1000, 0, now)
	if got := th.admit(900, ebb+1, now.Add(calmFor)); got != 0 {
		t.Errorf("%d jobs begin beside a crowd", got)
	}
	if got := th.admit(900, ebb, now.Add(calmFor)); got != wave-ebb {
		t.Errorf("%d jobs begin at the ebb", got)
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
