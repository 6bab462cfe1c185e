package nodeplan

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A resting planner that missed one of these would let a group run without its lease.
func TestPlannerWakesForEachReasonToStop(t *testing.T) {
	for name, change := range map[string]func(*localWorld){
		"the lease ends":          func(w *localWorld) { w.view.Soft = true },
		"the node is cut off":     func(w *localWorld) { w.view.Isolated = true },
		"the node is said dead":   func(w *localWorld) { w.view.ToldDead = true },
		"the grant lacks it":      func(w *localWorld) { w.grant.Hold = nil },
		"the grant only stops it": func(w *localWorld) { w.grant.Hold[0].Releasing = true },
		"it has a tombstone": func(w *localWorld) {
			gen := w.s.Group("a").Generation
			w.view.Groups["a"] = LocalGroup{Seen: SeenRunning, Started: gen, Tombstone: gen}
		},
		"the log releases it": func(w *localWorld) {
			w.do(state.Command{Release: &state.Release{Node: "n1", Incarnation: 1, Group: "a", Generation: w.s.Group("a").Generation,
				Cause: state.CauseMove, Reason: "test"}})
		},
	} {
		w := newLocalWorld(t)
		w.armed()
		gen := w.acquire("n1")
		w.do(state.Command{Report: &state.Report{Node: "n1", Incarnation: 1, Group: "a", Generation: gen, Outcome: state.OutcomeOnline}})
		w.granted()
		w.set(LocalGroup{Seen: SeenRunning, Started: gen})
		var p Planner
		if acts := p.Local(w.s, "n1", w.grant, w.view); len(acts) > 0 || p.idle == nil {
			t.Fatalf("the planner does not rest: %+v", acts)
		}
		w.grant, w.view.Groups = new(*w.grant), maps.Clone(w.view.Groups)
		w.grant.Hold = slices.Clone(w.grant.Hold)
		change(w)
		if got, want := p.Local(w.s, "n1", w.grant, w.view), Local(w.s, "n1", w.grant, w.view); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func TestPlannerDoesNotRestThroughAPause(t *testing.T) {
	w := newLocalWorld(t)
	w.armed()
	w.granted()
	w.view.Now = lease.Instant(time.Hour)
	w.set(LocalGroup{Seen: SeenRunning, Foreign: ForeignStops{Count: 1, At: w.view.Now}})
	var p Planner
	if acts := p.Local(w.s, "n1", w.grant, w.view); len(acts) > 0 {
		t.Fatalf("during the pause: %+v", acts)
	}
	w.view.Now = w.view.Now.Add(foreignPause)
	if acts := p.Local(w.s, "n1", w.grant, w.view); len(acts) != 1 || acts[0].Kind != DoStop {
		t.Errorf("after the pause: %+v", acts)
	}
}
