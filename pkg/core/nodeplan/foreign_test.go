package nodeplan

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A group that runs on a node that does not hold it is stopped at once, and then with growing pauses, because it may
// never go away.
func TestForeignStopsArePaced(t *testing.T) {
	w := newLocalWorld(t)
	w.armed()
	w.granted()
	g := LocalGroup{Seen: SeenRunning}
	stops, events := 0, 0
	for w.view.Now = 1; w.view.Now < lease.Instant(time.Hour); w.view.Now = w.view.Now.Add(100 * time.Millisecond) {
		w.set(g)
		for _, a := range Local(w.s, "n1", w.grant, w.view) {
			if a.Kind != DoStop {
				continue
			}
			news := false
			if g.Foreign, news = g.Foreign.Again(w.view.Now); news {
				events++
			}
			if stops++; stops == 1 && w.view.Now != 1 {
				t.Errorf("the first stop comes after %v", w.view.Now)
			}
		}
	}
	if stops < 50 || stops > 70 || events != 1 {
		t.Errorf("in one hour %d stops and %d events", stops, events)
	}
}

// A new boot reports separately on each group that an earlier boot held, so a group that cannot be probed does not
// block the others.
func TestGroupsOfEarlierBootAreFreedIndividually(t *testing.T) {
	w := newLocalWorld(t)
	w.acquire("n1")
	w.do(state.Command{Acquire: &state.Acquire{Group: "b", Node: "n1", Incarnation: 1, Reason: "test"}})
	w.do(state.Command{NodeBoot: &state.NodeBoot{Node: "n1", BootID: "boot2", Replaces: 1}})
	w.do(state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "other"}})
	w.view.BootID, w.view.Incarnation = "boot2", 2
	w.grant = &lease.Grant{Node: "n1", Incarnation: 2, Term: 1, Applied: w.s.Index}
	w.view.Groups["b"] = LocalGroup{Seen: SeenUnclear, StopFailed: true}
	w.view.Armed, w.view.Arming = true, "x"
	w.do(state.Command{Armed: &state.Armed{Arming: "x", Fact: lease.Armed{Node: "n1", Incarnation: 2, Class: lease.Independent, Mode: lease.ModeReset,
		Watchdog: time.Second, MaxAge: time.Second}}})
	w.want("report a found-stopped", "probe b")
	for _, a := range Local(w.s, "n1", w.grant, w.view) {
		if a.Kind == DoReport {
			w.do(state.Command{Report: &state.Report{Node: "n1", Incarnation: 2, Group: a.Group, Generation: a.Generation, Outcome: a.Outcome, Former: a.Former, Applied: w.s.Index}})
		}
	}
	w.want("probe b")
	if w.s.Instance("a", "n1").Held || !w.s.Instance("b", "n1").Held {
		t.Error("not just a is free")
	}
}

// The beginning of the log knows only an earlier boot of this node.
func TestDaemonThatReplaysItsLogStopsNothingUntilItsLeaseEnds(t *testing.T) {
	for _, c := range []struct{ armed, soft, stops bool }{{true, false, false}, {true, true, true}, {false, false, true}} {
		w := newLocalWorld(t)
		w.set(LocalGroup{Seen: SeenRunning})
		w.view.BootID, w.view.Incarnation, w.view.CaughtUp, w.view.Armed, w.view.Soft = "boot2", 0, false, c.armed, c.soft
		stops := false
		for _, a := range Local(w.s, "n1", nil, w.view) {
			if stops = stops || a.Kind == DoStop; a.Kind == DoDisarm {
				t.Errorf("%+v: it disarms", c)
			}
		}
		if stops != c.stops {
			t.Errorf("%+v: stops is %v", c, stops)
		}
	}
}
