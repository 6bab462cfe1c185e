package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A reader is the leader's view of n2's heartbeat on the volume. n2 has no tolerance, holds a group and no network
// reaches it.
type reader struct {
	*world
	off bool // its power switch says so
}

func isolatedHolder(t *testing.T) *reader {
	w := withoutWatchdog(t)
	if state.Tolerance(w.s, "n2") != 0 {
		t.Fatal("n2 has a tolerance")
	}
	w.fallSilent()
	r := &reader{world: w}
	r.read(true)
	return r
}

// read completes a read that began 100 ms ago.
func (r *reader) read(changed bool) {
	if changed {
		r.det.DiskChanged("n2", r.now.Add(-200*time.Millisecond), r.now)
	}
	r.det.DiskRead("n2", r.now.Add(-100*time.Millisecond), r.now)
}

// untilOrder returns how long it takes until n2 is to be switched off. It is granted by mail meanwhile.
func (r *reader) untilOrder(step func(since time.Duration)) time.Duration {
	for begun := r.now; r.now.Sub(begun) < time.Minute; {
		r.pass(100*time.Millisecond, "n3")
		r.grantor.Granted(n2(1), r.now)
		step(r.now.Sub(begun))
		_, shots := r.d.Findings(Look{Now: r.now, View: r.s, Incarnation: 1, Detector: r.det, Params: r.params})
		for _, s := range shots {
			if s.Ask == nil {
				return r.now.Sub(begun)
			}
			r.d.Told(s, r.off, r.now)
		}
	}
	return time.Minute
}

func TestFenceOrderFollowsOnlyACompletedRead(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		step     func(r *reader, since time.Duration)
		off      bool
		from, to time.Duration
	}{
		"it pauses again and again for less than the silence": {from: time.Minute, to: time.Minute,
			step: func(r *reader, since time.Duration) { r.read(since%(1300*ms) == 0) }},
		"the reads are slow": {from: time.Minute, to: time.Minute, step: func(r *reader, since time.Duration) {
			if since%(2*time.Second) == 0 {
				r.read(true)
			}
		}},
		"its heartbeat has stopped": {from: 1500 * ms, to: 1700 * ms, step: func(r *reader, _ time.Duration) { r.read(false) }},
		"the volume hangs":          {from: detector.ReadPatience, to: detector.ReadPatience, step: func(*reader, time.Duration) {}},
		"it has lost its power":     {off: true, to: time.Second, step: func(*reader, time.Duration) {}},
	} {
		r := isolatedHolder(t)
		r.off = c.off
		if took := r.untilOrder(func(since time.Duration) { c.step(r, since) }); took < c.from || took > c.to {
			t.Errorf("%s: ordered after %v, want %v to %v", name, took, c.from, c.to)
		}
	}
}

func TestOwnStallDoesNotEndTheWaitForARead(t *testing.T) {
	r := isolatedHolder(t)
	r.now = r.now.Add(2 * detector.ReadPatience)
	r.det.Changes(r.now)
	if took := r.untilOrder(func(time.Duration) {}); took != detector.ReadPatience {
		t.Errorf("ordered %v after the stall", took)
	}
}
