package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// patient returns a world with a tolerance of 5 s, in which n2 has a long lease and has just been granted. Silence is
// tolerated for 6 s, because the silence limit of these tests is 1 s.
func patient(t *testing.T, levels ...int) *world {
	w := newWorld(t, levels...)
	def := w.s.Definition.Clone()
	def.Settings.Profile, def.Settings.Timings = "", nil
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: def}})
	w.must(state.Command{Armed: &state.Armed{Arming: "y", Fact: lease.Armed{Node: "n2", Incarnation: 1, Class: lease.Process, Mode: lease.ModeReset,
		Watchdog: 38 * time.Second, MaxAge: time.Second}}})
	w.want()
	w.pass(10*time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	w.grantor.Granted(lease.Subject{Node: "n3", Incarnation: 1}, w.now)
	return w
}

// lose lets n2 be silent for 1.1 s, and commits that.
func (w *world) lose() {
	w.t.Helper()
	w.pass(1100*time.Millisecond, "n3")
	w.commit(w.want("lost n2"))
}

func (w *world) answer(off ...bool) {
	for i, shot := range w.shots {
		w.d.Told(shot, off[i], w.now)
	}
}

func TestOnlyStatusIsQueriedWithinTolerance(t *testing.T) {
	w := patient(t, 1)
	w.lose()
	for range 8 {
		w.want("ask n2 f1")
		w.want() // one question at a time
		w.answer(false)
		w.want() // and a pause after each
		w.pass(600*time.Millisecond, "n3")
	}
	w.want("ask n2 f1")
	w.pass(100*time.Millisecond, "n3")
	w.want("shot n2 f1") // the pending query blocks nothing
}

func TestLevelReportingOffIsUsedImmediately(t *testing.T) {
	w := patient(t, 1, 2, 2)
	w.lose()
	w.want("ask n2 f1", "ask n2 f2+f3")
	w.d.Told(w.shots[1], true, w.now) // the first level never answers
	w.want("shot n2 f2+f3")           // an answer alone proves nothing
	w.d.Fired(n2(1))
	w.d.Fenced(n2(1), FenceOff, "off", w.now)
	w.commit(w.want("proof n2 fenced"))
}

func TestFailedEarlyShotIsNotRepeatedAndSkipsNoLevel(t *testing.T) {
	w := patient(t, 1, 2)
	w.lose()
	w.want("ask n2 f1", "ask n2 f2")
	w.answer(true, false)
	w.want("shot n2 f1")
	w.d.Fired(n2(1))
	w.d.Fenced(n2(1), FenceFailed, "", w.now)
	w.pass(2*time.Second, "n3")
	w.want("ask n2 f1", "ask n2 f2")
	w.pass(3*time.Second, "n3")
	w.want("shot n2 f1")
}

func TestAnswerAboutEarlierSilenceIsIgnored(t *testing.T) {
	w := patient(t, 1)
	w.lose()
	w.want("ask n2 f1")
	old := w.shots[0]
	w.pass(time.Second, "n2", "n3")
	w.commit(w.want("found n2"))
	w.lose()
	w.want("ask n2 f1")
	w.d.Told(old, true, w.now)
	w.want()
}

// After a blackout the old leader's port comes back a little later than the others.
func TestToleranceCountsFromNewTermAfterBlackout(t *testing.T) {
	for _, c := range []struct{ silentBefore, shotAfter time.Duration }{
		{20 * time.Second, 6 * time.Second},
		{time.Second, 5 * time.Second}, // an ordinary election
	} {
		w := patient(t, 1)
		w.det.Observe("n2", detector.PathRaft, w.now)
		w.det.Follow()
		w.pass(c.silentBefore, "n3")
		w.grantor = lease.NewGrantor(2)
		w.grantor.Committed(w.now)
		w.d = New("n1", w.grantor)
		w.det.Lead("n2", w.now)
		w.commit(w.want("lost n2"))
		w.want("ask n2 f1")
		w.pass(c.shotAfter-100*time.Millisecond, "n3")
		w.want()
		w.pass(100*time.Millisecond, "n3")
		w.want("shot n2 f1")
	}
}

func TestIdleStandbyIsNotDeclaredDeadWithinTolerance(t *testing.T) {
	w := patient(t)
	w.pass(1100*time.Millisecond, "n2")
	w.commit(w.want("lost n3"))
	w.pass(4800*time.Millisecond, "n2")
	w.want()
	w.pass(100*time.Millisecond, "n2")
	w.commit(w.want("proof n3 never-armed"))
}

// A daemon that answers but never asks for its lease is not tolerated for ever.
func TestToleranceEndsWhenLeaseExpires(t *testing.T) {
	w := patient(t, 1)
	w.lose()
	w.want("ask n2 f1")
	for range 38 {
		w.want()
		w.det.Observe("n2", detector.PathPeer, w.now)
		w.pass(time.Second, "n3")
	}
	w.want("shot n2 f1")
}

func TestFenceProofIsRepeatedUntilLogAnswers(t *testing.T) {
	w := patient(t, 1)
	w.lose()
	w.pass(5*time.Second, "n3")
	w.want("shot n2 f1")
	w.d.Fired(n2(1))
	w.d.Fenced(n2(1), FenceOff, "off", w.now)
	for range 3 {
		found := w.want("proof n2 fenced")
		w.want()
		w.d.Unanswered(found[0])
		if w.grantor.MayGrant(n2(1)) {
			t.Fatal("the node may be granted while its proof may still be committed")
		}
	}
	w.commit(w.want("proof n2 fenced"))
	if w.s.Node("n2").Dead == nil {
		t.Error("the repeated proof was refused")
	}
}

// The old host reports a migrated machine as off, so switches are not used until the lease is over.
func TestMigratingNodeIsNotFencedBeforeLeaseExpires(t *testing.T) {
	w := patient(t, 1)
	w.must(state.Command{Migrate: &state.Migrate{Node: "n2"}})
	w.lose()
	for w.now.Sub(w.grantor.T0(n2(1))) < w.s.Node("n2").Armed.Expiry() {
		w.want()
		w.pass(time.Second, "n3")
	}
	w.want("shot n2 f1")
}
