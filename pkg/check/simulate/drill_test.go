package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Each node's death is simulated, and the real cluster's state is unchanged.
func TestDrill(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}, ResourceGroups: []cluster.ResourceGroup{
		{Name: "moves", Nodes: []string{"a", "b"}, Startup: cluster.OnlineOnHomeNode, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback},
		{Name: "stays", Nodes: []string{"b", "c"}, Startup: cluster.OnlineOnHomeNode, Fallover: cluster.FalloverBringOffline, Fallback: cluster.NeverFallback},
		{Name: "alone", Nodes: []string{"c"}, Startup: cluster.OnlineOnHomeNode, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback},
		{Name: "idle", Nodes: []string{"a", "b"}, Startup: cluster.OnlineOnHomeNode, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback},
	}}
	now := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	w := newWorld(d, now)
	p := &parser{def: d}
	for _, do := range []string{"online cluster", "offline idle"} {
		a, err := p.parse(do)
		if err != nil {
			t.Fatal(err)
		}
		w.play(&StepReport{}, a)
	}
	before, err := w.s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	losses, err := Drill(w.s, now, nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, l := range losses {
		line := l.Group + " on " + strings.Join(l.On, "+") + ", " + l.Node + " dies: " + strings.Join(l.To, "+")
		if l.Stopped {
			line += " (stopped)"
		}
		if l.Why == "" {
			t.Errorf("%s: no reason", line)
		}
		got = append(got, line)
	}
	want := []string{"idle on , " + " dies:  (stopped)", "moves on a, a dies: b", "stays on b, b dies: ", "alone on c, c dies: "}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if after, err := w.s.Encode(); err != nil || string(after) != string(before) {
		t.Error("the drill has changed the state that it was given")
	}
	if _, err := Drill(state.New(), now, nil); err == nil {
		t.Error("no cluster, and no error")
	}
}
