package daemon

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestThrottleFollowsThePassesAndNeverCloses(t *testing.T) {
	for _, c := range []struct {
		pass  time.Duration
		late  bool
		begun int // after five seconds in which no job has ended
	}{{time.Millisecond, false, freeJobs + 50*jobBatch}, {2 * slowPass, false, freeJobs + 5*jobBatch}, {time.Millisecond, true, 6 * jobBatch}} {
		th := throttle{leaseLate: c.late}
		working, began := 0, lease.Instant(time.Hour)
		for now := began; now.Sub(began) < 5*time.Second; now = now.Add(10 * time.Millisecond) {
			th.passed(now, c.pass)
			working += th.admit(1000-working, working, now)
		}
		if working != c.begun || !th.holdsBack {
			t.Errorf("with passes of %v, %d jobs have begun, want %d", c.pass, working, c.begun)
		}
	}
	var th throttle
	if got := th.admit(freeJobs, 0, 0); got != freeJobs || th.holdsBack {
		t.Errorf("only %d of a few jobs may begin", got)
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
