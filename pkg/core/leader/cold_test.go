package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func (w *world) mark(nodes ...string) {
	w.index++
	w.s, _ = state.Apply(w.s, state.Entry{Index: w.index, Term: era.Next(0, 0), Command: &state.Command{At: wall, Cold: &state.Cold{Nodes: nodes}}})
}

// n3 has never armed by this log, but n2's watchdog shows how long it may take.
func TestMarkEndsOneLongestLeaseAfterTheLastGrant(t *testing.T) {
	w := newWorld(t)
	w.mark("n3")
	w.pass(5*time.Second, "n2", "n3")
	w.grantor.Granted(lease.Subject{Node: "n3", Incarnation: 7}, w.now)
	w.pass(11*time.Second, "n2", "n3")
	w.want()
	w.pass(100*time.Millisecond, "n2", "n3")
	w.commit(w.want("absent n3"))
	w.want()
}

func TestMarkedNodeIsAskedForAndNotSwitchedOff(t *testing.T) {
	w := newWorld(t, 1)
	w.must(state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofOperator}})
	w.mark("n2")
	w.pass(time.Second, "n3")
	w.want("ask n2 f1")
	w.d.Told(w.shots[0], false, w.now)
	w.want()
	w.pass(time.Second, "n3")
	w.want("ask n2 f1")
	w.d.Told(w.shots[0], true, w.now)
	w.want() // a forgotten boot may run on another host
	w.pass(w.s.Node("n2").Unaccounted.Lease, "n3")
	w.commit(w.want("absent n2"))
	w.want()
}

func TestMarkedNodeGetsNoOrderThatCouldProveNothing(t *testing.T) {
	w := newWorld(t, 1)
	w.mark("n2")
	w.pass(2*time.Second, "n3")
	w.commit(w.want("lost n2", "ask n2 f1"))
	w.d.Told(w.shots[0], false, w.now)
	w.pass(7*time.Second, "n3")
	w.want("ask n2 f1")
	saysOn(w)
	w.want("shot n2 f1")
}

// overdueAndOn returns a world in which n2 has never armed by the log, has been silent for its longest lease, and is on.
func overdueAndOn(t *testing.T, answer func(*world)) *world {
	w := newWorld(t, 1)
	w.must(state.Command{Disarmed: &state.Disarmed{Node: "n2", Incarnation: 1, Arming: "x"}})
	w.mark("n2")
	w.pass(2*time.Second, "n3")
	w.commit(w.want("lost n2", "ask n2 f1"))
	answer(w)
	w.pass(w.s.Node("n2").Unaccounted.Lease, "n3")
	return w
}

func saysOn(w *world) { w.d.ToldOn(w.shots[0], w.now) }

// The log may have forgotten that n2 got a longer lease.
func TestMarkedNodeThatIsStillOnIsFencedWhenItsWaitEnds(t *testing.T) {
	w := overdueAndOn(t, saysOn)
	w.want("shot n2 f1")
	w.d.Fired(n2(1))
	w.pass(time.Second, "n3")
	w.want()
	w.d.Fenced(n2(1), FenceOff, "off", w.now)
	w.commit(w.want("proof n2 fenced"))
	if waits := w.s.Awaited(""); len(waits) > 0 {
		t.Errorf("starts still wait for %v", waits)
	}
}

func TestBrokenSwitchHoldsUpNoColdStart(t *testing.T) {
	t.Run("it gives no status", func(t *testing.T) {
		overdueAndOn(t, func(w *world) { w.d.Told(w.shots[0], false, w.now) }).want("absent n2")
	})
	t.Run("it does not switch", func(t *testing.T) {
		w := overdueAndOn(t, saysOn)
		w.want("shot n2 f1")
		w.d.Fired(n2(1))
		w.d.Fenced(n2(1), FenceFailed, "", w.now)
		w.want("absent n2")
	})
	t.Run("it hangs", func(t *testing.T) {
		w := overdueAndOn(t, saysOn)
		w.want("shot n2 f1")
		w.d.Fired(n2(1))
		w.pass(w.s.Node("n2").Unaccounted.Lease, "n3")
		w.want("absent n2")
	})
}

// Somebody may be patching it, or running its firmware's setup.
func TestMarkedNodeThatIsKnownToBeDownStaysOn(t *testing.T) {
	w := overdueAndOn(t, func(w *world) {
		saysOn(w)
		w.must(state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofNeverArmed}})
	})
	w.want("absent n2")
}
