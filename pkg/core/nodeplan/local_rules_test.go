package nodeplan

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// dead ends the node's incarnation with a proof of the given kind. The proof itself is tested in pkg/core/state.
func (w *localWorld) dead(kind state.ProofKind) {
	w.t.Helper()
	w.do(state.Command{Proof: &state.Proof{Node: "n1", Incarnation: 1, Kind: state.ProofOperator}})
	w.s.Nodes["n1"].Dead.Kind = kind
}

// mayRun lists every way in which part of a group may still be running.
var mayRun = map[string]LocalGroup{
	"starting": {Seen: SeenStopped, Busy: Starting},
	"stopping": {Seen: SeenStopped, Busy: Stopping},
	"started":  {Seen: SeenStopped, Started: 1},
	"running":  {Seen: SeenRunning},
	"partly":   {Seen: SeenPartly},
	"unclear":  {Seen: SeenUnclear},
}

// A node whose lease ran out comes back without a reset only if it has seen that everything here is stopped, and has disarmed.
func TestNodeThatReleasedInTimeRejoinsWithoutReset(t *testing.T) {
	w := newLocalWorld(t)
	w.dead(state.ProofTime)
	w.want("new-life")
	w.view.Armed, w.view.Arming = true, "x"
	w.want("disarm")
	w.set(LocalGroup{})
	w.want("probe a")
	w.set(LocalGroup{Busy: Probing})
	w.want()
	w.set(LocalGroup{Seen: SeenStopped, Busy: Probing}) // the earlier probe may be stale
	w.want()
	w.set(LocalGroup{})
	delete(w.view.Groups, "b")
	w.want("probe a", "probe b")
	for how, g := range mayRun {
		for _, group := range []string{"a", "b"} {
			for _, armed := range []bool{true, false} {
				t.Run(how+" "+group, func(t *testing.T) {
					w := newLocalWorld(t)
					w.dead(state.ProofTime)
					w.view.Armed = armed
					w.view.Groups[group] = g
					w.want("reset")
				})
			}
		}
	}
}

// After a clean stop or a never-armed proof, a node is spared the reset only if nothing runs on it.
func TestUntouchedNodeIsSparedTheReset(t *testing.T) {
	for kind, spared := range map[state.ProofKind][]string{state.ProofCleanStop: nil, state.ProofNeverArmed: {"new-life"}} {
		t.Run(string(kind), func(t *testing.T) {
			w := newLocalWorld(t)
			w.dead(kind)
			w.want(spared...)
			w.set(LocalGroup{})
			w.want(spared...)
			w.set(LocalGroup{Busy: Probing})
			w.want(spared...)
			w.view.Armed = true // no arming in the log, so nothing was started under it; still probed
			w.want()
			w.set(LocalGroup{})
			w.want("probe a")
			w.set(LocalGroup{Seen: SeenStopped})
			w.want("disarm")
			for _, w.view.Armed = range []bool{true, false} {
				for how, g := range mayRun {
					w.set(g)
					t.Log(how)
					w.want("reset")
				}
			}
		})
	}
	for _, kind := range []state.ProofKind{state.ProofOperator, state.ProofFenced, state.ProofBoot} {
		w := newLocalWorld(t)
		w.dead(kind)
		w.want("reset")
	}
}

// Log entries about an earlier or later life do not apply to this one.
func TestOtherLivesOfSameBootAreIgnored(t *testing.T) {
	t.Run("the own state is behind", func(t *testing.T) {
		w := newLocalWorld(t)
		w.dead(state.ProofOperator)
		w.view.Incarnation = 2
		w.want()
		w.set(LocalGroup{Seen: SeenRunning}) // nor is there anything to arm for before the log is read
		w.want()
	})
	t.Run("the log went on to a later life of this boot", func(t *testing.T) {
		w := newLocalWorld(t)
		w.s.Nodes["n1"].Incarnation = 2
		w.want("reset")
		for _, kind := range []state.ProofKind{state.ProofTime, state.ProofCleanStop, state.ProofNeverArmed} {
			w.s.Nodes["n1"].Dead = &state.Death{Kind: kind} // applies to the later life, not this one
			w.want("reset")
		}
	})
	t.Run("to be reset, in a later life", func(t *testing.T) {
		w := newLocalWorld(t)
		w.s.Nodes["n1"].Incarnation, w.s.Nodes["n1"].Resetting = 2, "another's business"
		if got := Local(w.s, "n1", nil, w.view); len(got) != 1 || got[0].Kind != DoReset || got[0].Reason == "another's business" {
			t.Fatalf("%+v", got)
		}
	})
	t.Run("to be reset, and dead already", func(t *testing.T) {
		w := newLocalWorld(t)
		w.dead(state.ProofCleanStop)
		w.s.Nodes["n1"].Resetting = "b cannot be released"
		w.want()
	})
	t.Run("this boot is over, and its number not known", func(t *testing.T) {
		w := newLocalWorld(t)
		w.s.Nodes["n1"].OldBoots, w.s.Nodes["n1"].BootID = []string{"boot1"}, "boot2"
		w.view.Incarnation = 0
		w.want("reset")
	})
	t.Run("a boot that the log has not numbered is not touched by the death of the last", func(t *testing.T) {
		w := newLocalWorld(t)
		w.dead(state.ProofOperator)
		w.view.BootID, w.view.Incarnation = "boot2", 0
		w.want()
	})
}

// Nothing is armed, and no arming is proposed, before the log knows this incarnation.
func TestNoArmingBeforeIncarnationIsLogged(t *testing.T) {
	w := newLocalWorld(t)
	w.set(LocalGroup{Seen: SeenRunning})
	w.want("arm")
	w.view.Incarnation = 0
	w.want()
	w.view.Incarnation = 1
	w.view.Armed, w.view.Arming = true, "x"
	w.want("propose-armed")
	w.view.Incarnation = 0
	w.want()
}

// Something that may run keeps the deadman armed, whatever the log says of it.
func TestPossiblyRunningGroupKeepsDeadmanArmed(t *testing.T) {
	for how, g := range mayRun {
		if how == "started" { // seen stopped since, so it is only stopped once more
			continue
		}
		w := newLocalWorld(t)
		w.set(g)
		t.Log(how)
		got := Local(w.s, "n1", nil, w.view)
		if len(got) == 0 || got[len(got)-1].Kind != DoArm {
			t.Fatalf("%s: the node does %+v", how, got)
		}
	}
	w := newLocalWorld(t)
	w.set(LocalGroup{})
	w.want("probe a") // an unprobed group is probed first
}

// A group that is no longer defined is stopped if it was seen running.
func TestUndefinedGroupIsStopped(t *testing.T) {
	w := newLocalWorld(t)
	w.view.Groups["zz"], w.view.Groups["gone"] = LocalGroup{Seen: SeenStopped}, LocalGroup{Seen: SeenRunning}
	w.want("arm")
	w.armed()
	w.granted()
	w.want("stop gone")
	for _, a := range Local(w.s, "n1", w.grant, w.view) {
		if a.Generation != 0 {
			t.Fatalf("%+v", a)
		}
	}
}

// A group that the node does not hold is stopped with the log's latest generation, and is called foreign only if this
// process did not start it.
func TestUnassignedGroupIsStopped(t *testing.T) {
	w := newLocalWorld(t)
	gen := w.acquire("n2")
	w.armed()
	w.granted()
	for _, c := range []struct {
		g       LocalGroup
		foreign bool
	}{
		{LocalGroup{Seen: SeenRunning}, true},
		{LocalGroup{Seen: SeenPartly}, true},
		{LocalGroup{Seen: SeenUnclear}, true},
		{LocalGroup{Seen: SeenRunning, Started: 1}, false},
		{LocalGroup{Seen: SeenStopped, Started: 1}, false},
		{LocalGroup{Seen: SeenStopped, Busy: Starting}, false},
		{LocalGroup{Busy: Starting}, false},
		{LocalGroup{Seen: SeenRunning, StopFailed: true}, true},
		{LocalGroup{Seen: SeenUnclear, StopFailed: true, Busy: Starting}, false},
	} {
		w.set(c.g)
		a := Local(w.s, "n1", w.grant, w.view)
		if len(a) != 1 || a[0].Kind != DoStop || a[0].Foreign != c.foreign || a[0].Generation != gen || a[0].Since != 0 {
			t.Fatalf("%+v: the node does %+v", c.g, a)
		}
	}
	w.set(LocalGroup{Seen: SeenUnclear, StopFailed: true}) // the stop failed, but the group may have stopped since
	w.want("probe a")
	w.set(LocalGroup{Seen: SeenRunning, Busy: Probing})
	w.want()
}

// Within one boot, only a grant, a release in progress or an expired lease shows that a group is not ours.
func TestStaleStateStopsNothing(t *testing.T) {
	w := newLocalWorld(t)
	w.armed()
	w.set(LocalGroup{Seen: SeenRunning, Started: 1})
	w.want("request-grant")
	w.granted()
	w.grant.Applied++
	w.want("request-grant")
	w.set(LocalGroup{Seen: SeenRunning, Started: 1, Leaving: true})
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenRunning, Started: 1})
	w.view.Soft = true
	w.want("stop a")
	w.view.Soft = false
	w.grant.Applied--
	w.want("stop a")
}

// A failed stop is reported only for its own order. A later order is attempted again.
func TestFailedStopIsReportedForItsOwnOrder(t *testing.T) {
	w, gen := withGroup(t)
	w.release(gen)
	since := w.s.Instance("a", "n1").Since
	w.set(LocalGroup{Seen: SeenPartly, StopFailed: true, StopFailedSince: since - 1})
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenPartly, StopFailed: true})
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenPartly, StopFailedSince: since})
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenPartly, StopFailed: true, StopFailedSince: since})
	w.want("report a release-failed")
	w.set(LocalGroup{Seen: SeenPartly, Busy: Starting, StopFailed: true, StopFailedSince: since}) // the start is to be cancelled first
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenStopped, Started: gen})
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenStopped, Busy: Starting})
	w.want("stop a")
	a := Local(w.s, "n1", w.grant, w.view)
	if a[0].Since != since || a[0].Generation != gen {
		t.Fatalf("the node does %+v", a)
	}
	w.set(LocalGroup{}) // not probed, so it may be running
	w.want("stop a")
	w.view.Armed, w.view.Arming = false, ""
	w.want("stop a", "arm")
	w.set(LocalGroup{StopFailed: true, StopFailedSince: since})
	w.want("report a release-failed", "arm")
}

// A group in ERROR is probed until it is found stopped, and is then tombstoned.
func TestGroupInErrorIsProbed(t *testing.T) {
	w, gen := withGroup(t)
	w.release(gen)
	w.report(gen, state.OutcomeReleaseFailed)
	w.set(LocalGroup{Seen: SeenStopped})
	w.want("tombstone a")
	w.set(LocalGroup{Seen: SeenStopped, Started: gen})
	w.want("stop a")
	w.set(LocalGroup{Seen: SeenStopped, Busy: Starting})
	w.want()
	for _, seen := range []Seen{NotProbed, SeenRunning, SeenPartly, SeenUnclear} {
		w.set(LocalGroup{Seen: seen})
		w.want("probe a")
	}
	w.view.Armed, w.view.Arming = false, "" // an unreleased group may be running, so the deadman is armed again
	w.set(LocalGroup{})
	w.want("probe a", "arm")
}

// Before a start, another generation is stopped, a running group is adopted, and a partly running group is started.
func TestProbeResultDecidesStopAdoptOrStart(t *testing.T) {
	w, gen := withGroup(t)
	for _, c := range []struct {
		g    LocalGroup
		want []string
	}{
		{LocalGroup{Seen: SeenRunning, Started: gen + 1}, []string{"stop a"}},
		{LocalGroup{}, []string{"probe a"}},
		{LocalGroup{Seen: SeenStopped}, []string{"start a"}},
		{LocalGroup{Seen: SeenPartly}, []string{"start a"}},
		{LocalGroup{Seen: SeenUnclear}, []string{"start a"}},
		{LocalGroup{Seen: SeenRunning}, []string{"adopt a"}},
		{LocalGroup{Seen: SeenRunning, Busy: Starting}, nil},
		{LocalGroup{Seen: SeenRunning, Started: gen}, []string{"report a online"}},
		{LocalGroup{Seen: SeenStopped, StartFailed: gen + 1}, []string{"start a"}},
		{LocalGroup{Seen: SeenPartly, Leaving: true}, []string{"stop a"}},
	} {
		w.set(c.g)
		t.Logf("%+v", c.g)
		w.want(c.want...)
	}
	w.view.Soft = true // nothing starts under an old lease, and nothing is to be stopped
	w.set(LocalGroup{Seen: SeenStopped})
	w.want()
	w.set(LocalGroup{Seen: SeenUnclear})
	w.want("stop a")
	w.view.Soft = false
	w.report(gen, state.OutcomeOnline)
	w.set(LocalGroup{Seen: SeenUnclear})
	w.want("probe a")
	w.set(LocalGroup{Seen: SeenPartly})
	w.want("start a")
	w.set(LocalGroup{Seen: SeenStopped})
	w.want("tombstone a")
}

// An application's failure is reported once.
func TestApplicationFailureIsReportedOnce(t *testing.T) {
	w, gen := withGroup(t)
	w.report(gen, state.OutcomeOnline)
	w.set(LocalGroup{Seen: SeenRunning, Started: gen, AppFailed: gen + 1})
	w.want()
	w.set(LocalGroup{Seen: SeenRunning, Started: gen, AppFailed: gen})
	w.want("report a app-failed")
	w.report(gen, state.OutcomeAppFailed)
	w.want()
}

// A grant's list applies unless the instance is newer than the entries that the grant is based on.
func TestGrantOlderThanInstance(t *testing.T) {
	w := newLocalWorld(t)
	w.armed()
	w.granted()
	w.acquire("n1")
	w.set(LocalGroup{Busy: Starting})
	w.want()
	w.set(LocalGroup{Seen: SeenStopped})
	w.want("request-grant")
	since, gen := w.s.Instance("a", "n1").Since, w.s.Instance("a", "n1").Generation
	w.set(LocalGroup{Seen: SeenRunning})
	w.grant.Applied, w.grant.Hold = since, nil // based on the very entry that assigned the group, yet omits it
	w.want("stop a")
	w.grant.Hold = []lease.Held{{Group: "a", Generation: gen, Releasing: true}}
	w.want("stop a")
	w.grant.Applied = since - 1
	w.want("request-grant")
	w.grant.Hold = []lease.Held{{Group: "a", Generation: gen}}
	w.want("adopt a")
}

// A tombstoned group is reported only after a probe.
func TestTombstoneIsReportedOnlyAfterProbe(t *testing.T) {
	w, gen := withGroup(t)
	w.set(LocalGroup{Tombstone: gen})
	w.want("probe a")
	for _, g := range mayRun {
		g.Tombstone = gen
		w.set(g)
		if g.Busy == Stopping {
			w.want()
			continue
		}
		w.want("stop a")
	}
	w.set(LocalGroup{Seen: SeenStopped, Tombstone: gen, StartFailed: gen + 1})
	w.want("report a released", "disarm")
}

// The deadman is disarmed only when every group is known to be stopped and tombstoned, or is UNMANAGED with no action
// in progress.
func TestDisarm(t *testing.T) {
	w := newLocalWorld(t)
	w.armed()
	w.granted()
	w.want("disarm")
	w.view.Groups["b"] = LocalGroup{Seen: SeenStopped, Busy: Probing}
	w.want()
	w.view.Groups["b"] = LocalGroup{Seen: SeenStopped}
	gen := w.acquire("n1")
	w.report(gen, state.OutcomeOnline)
	w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Stop: state.StopUnmanage}})
	w.set(LocalGroup{Seen: SeenRunning, Busy: Probing})
	w.want()
	w.set(LocalGroup{Seen: SeenRunning, Busy: Starting})
	w.want()
	w.set(LocalGroup{Seen: SeenRunning})
	w.want("disarm")
	w.view.Groups["b"] = LocalGroup{Seen: SeenStopped, Busy: Stopping}
	w.want()
	w.view.Groups["b"] = LocalGroup{}
	w.want("probe b")
}

// Only the current incarnation commits Disarmed, and only while it holds nothing.
func TestTellDisarmed(t *testing.T) {
	w := newLocalWorld(t)
	w.want() // it was never armed
	w.armed()
	w.view.Armed, w.view.Arming = false, ""
	w.want("tell-disarmed")
	if a := Local(w.s, "n1", nil, w.view); a[0].Arming != "x" {
		t.Fatalf("%+v", a)
	}
	w.view.Incarnation = 0
	w.want()
	w.view.Incarnation = 1
	gen := w.acquire("n1")
	w.set(LocalGroup{Seen: SeenStopped, Tombstone: gen}) // held, until the report is in the log
	w.want("report a released")
	w.report(gen, state.OutcomeReleased)
	w.want("tell-disarmed")
	armed := w.s.Nodes["n1"].Armed
	w.s.Nodes["n1"].Armed = nil
	w.want()
	w.s.Nodes["n1"].Armed, w.s.Nodes["n1"].Arming = armed, ""
	w.want()
}

// Nothing starts unless the deadman is armed, the log has it, and the grant was asked for under that very arming.
func TestUnderLease(t *testing.T) {
	fresh := func() *localWorld {
		w, _ := withGroup(t)
		w.want("start a")
		return w
	}
	for what, spoil := range map[string]func(*localWorld){
		"disarmed":             func(w *localWorld) { w.view.Armed = false },
		"no nonce":             func(w *localWorld) { w.view.Arming, w.view.GrantArming, w.s.Nodes["n1"].Arming = "", "", "" },
		"the log has another":  func(w *localWorld) { w.s.Nodes["n1"].Arming = "y" },
		"the log has no fact":  func(w *localWorld) { w.s.Nodes["n1"].Armed = nil },
		"the grant is older":   func(w *localWorld) { w.view.GrantArming = "y" },
		"the grant is another": func(w *localWorld) { w.grant.Incarnation = 2 },
	} {
		w := fresh()
		spoil(w)
		for _, a := range Local(w.s, "n1", w.grant, w.view) {
			if a.Kind == DoStart {
				t.Errorf("%s: it starts", what)
			}
		}
	}
}
