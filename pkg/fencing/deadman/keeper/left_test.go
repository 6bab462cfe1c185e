package keeper

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// after returns a keeper that inherits the given state.
func after(now lease.Instant, l Left) *Keeper {
	return New(Options{Class: lease.Independent, Watchdog: fast.Watchdog, Held: true, Left: &l}, at(now))
}

func at(now lease.Instant) Reading { return Reading{Boot: now, MonoBefore: now, MonoAfter: now} }

func TestA2SuccessorResumesPredecessorState(t *testing.T) {
	const since = lease.Instant(time.Hour)
	hard := since.Add(fast.Hard)
	k := after(since.Add(time.Second), Left{Armed: true, Holding: true, Since: since, Settings: fast})
	expect(t, k.Armed() && k.State().TakenOver, "it is not armed: %+v", k.State())
	a := k.Next(at(since.Add(time.Second)))
	expect(t, a.Op == Wait && a.At == hard, "it does %+v: the lease ends at %v", a, hard)
	a = k.Next(at(hard))
	expect(t, a.Op == Reset && a.Why == wire.LeaseLost, "at L_hard of its predecessor it does %+v", a)

	k = after(since.Add(time.Second), Left{Armed: true, Since: since, Settings: fast})
	a = k.Next(at(hard))
	expect(t, a.Op == Pet && !k.Armed(), "a node that has started nothing is not disarmed but does %+v", a)

	k = after(since.Add(time.Second), Left{Settings: fast})
	expect(t, !k.Armed() && k.Next(at(since.Add(time.Second))).Op == Pet, "an idle node's new deadman does not pet freely")

	k = after(hard.Add(time.Minute), Left{Armed: true, Holding: true, Since: since, Settings: fast})
	expect(t, k.Next(at(hard.Add(time.Minute))).Op == Reset, "a lease that is long over does not end the node")

	event := fast
	event.ModeEvent = true
	k = after(hard.Add(time.Minute), Left{Armed: true, Holding: true, Since: since, Settings: event})
	expect(t, k.Next(at(hard.Add(time.Minute))).Op == Pet, "in mode e a human decides")
}

// Left contains everything that a successor needs, after any sequence of events.
func TestLeftStateSufficesForSuccessor(t *testing.T) {
	r := newRig(t, 0).arm()
	r.must(r.send(wire.Message{Kind: wire.Holds, Started: true}))
	l := r.k.Left()
	expect(t, l.Armed && l.Holding && l.Since > 0 && l.Settings.Hard == fast.Hard, "an armed deadman leaves %+v", l)
	expect(t, after(r.now, l).Left() == l, "its successor leaves %+v, not %+v", after(r.now, l).Left(), l)
	r.must(r.send(wire.Message{Kind: wire.Disarm}))
	expect(t, !r.k.Left().Armed, "a disarmed deadman leaves %+v", r.k.Left())
}
