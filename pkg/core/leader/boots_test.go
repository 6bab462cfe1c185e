package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

func (w *world) upgrade(nodes ...string) {
	for _, n := range nodes {
		w.must(state.Command{NodeBoot: &state.NodeBoot{Node: n, BootID: "boot of " + n, Format: state.Format}})
	}
}

func TestEachBootIsAskedAboutAtOnce(t *testing.T) {
	w, c := newWorld(t, 1, 2), &Checks{}
	asks := func(self string, want int) []BootQuestion {
		t.Helper()
		got := c.Boots(w.s, self, w.now)
		if len(got) != want {
			t.Fatalf("%d questions, not %d: %+v", len(got), want, got)
		}
		return got
	}
	w.upgrade("n1", "n2")
	asks("n1", 0) // n3 could not read the answer
	w.upgrade("n3")
	both := asks("n1", 2)
	asks("n1", 0)
	if c.Due(w.s, "n1", w.now); c.Due(w.s, "n1", w.now.Add(time.Hour)) != nil {
		t.Error("a device is checked while it is being asked")
	}
	w.must(*both[0].IfOn)
	c.BootAnswered(&both[0], w.now)
	c.BootAnswered(&both[1], w.now)
	for _, pause := range []time.Duration{bootAgain, 2 * bootAgain} {
		w.now = w.now.Add(pause - 1)
		asks("n1", 0)
		w.now++
		c.BootAnswered(&asks("n1", 1)[0], w.now)
	}
	w.must(state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "next", Replaces: 1, AllStopped: true, Format: state.Format}})
	if q := asks("n2", 2)[0]; q.By != "n1" {
		t.Errorf("%s asks about the leader", q.By)
	}
}
