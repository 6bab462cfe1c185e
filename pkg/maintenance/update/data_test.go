package update

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// finishWith runs an update to its end. data describes each node's copies, and is called once a pass.
func (w *world) finishWith(t *testing.T, r *Run, data func(node string) Data) {
	for range 5000 {
		if r.Ended() {
			return
		}
		s := w.see(r)
		for name, n := range s.Nodes {
			n.Data = data(name)
			s.Nodes[name] = n
		}
		w.obey(t, r, r.Advance(s, w.now))
		w.tick()
	}
	t.Fatalf("the update does not end; it waits: %s", r.Waits)
}

func TestNextNodeWaitsUntilStandbyIsCurrent(t *testing.T) {
	w := newWorld(0)
	r, current := w.run(), map[string]time.Time{}
	w.finishWith(t, r, func(node string) Data {
		if !w.nodes[node].up {
			current[node] = w.now.Add(3 * calmLimit)
		}
		if !w.now.Before(current[node]) {
			return Data{}
		}
		if last := w.order[len(w.order)-1]; last != node {
			t.Fatalf("%s was stopped while the standby on %s was behind", last, node)
		}
		return Data{Behind: node + " catches up", CatchesUp: true}
	})
	if r.State() != Success {
		t.Errorf("%s: %+v", r.State(), r.FailedPart())
	}
}

func TestFailedStandbyEndsUpdate(t *testing.T) {
	w := newWorld(0)
	r := w.run()
	w.finishWith(t, r, func(node string) Data {
		if slices.Contains(w.began, node) {
			return Data{Behind: "its standby has failed"}
		}
		return Data{}
	})
	if p := r.FailedPart(); p == nil || !strings.Contains(p.Failed, "its standby has failed") || len(w.order) != 1 {
		t.Errorf("%+v; stopped: %v", p, w.order)
	}
}

func TestOnlyCurrentCopyIsNotUpdated(t *testing.T) {
	for _, late := range []bool{false, true} { // late: it becomes the only one while its services stop
		w := newWorld(0)
		r := w.run()
		w.finishWith(t, r, func(node string) Data {
			if node == "n2" && (!late || len(w.order) > 0) {
				return Data{Sole: "n2 has the only current copy"}
			}
			return Data{}
		})
		if p := r.FailedPart(); p == nil || !strings.Contains(p.Failed, "only current copy") || len(w.began) > 0 || !w.nodes["n2"].up {
			t.Errorf("late %v: %+v; the program ran on %v", late, p, w.began)
		}
	}
}
