package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The preview of an operator's command matches its effect, and leaves the cluster unchanged.
func TestForesee(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}, ResourceGroups: []cluster.ResourceGroup{
		{Name: "db", Nodes: []string{"a", "b"}, Startup: cluster.OnlineOnHomeNode, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback},
		{Name: "web", Nodes: []string{"c", "b"}, Startup: cluster.OnlineOnHomeNode, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback},
	}}
	now := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	w := newWorld(d, now)
	p := &parser{def: d}
	do := func(steps ...string) {
		t.Helper()
		for _, text := range steps {
			a, err := p.parse(text)
			if err != nil {
				t.Fatal(err)
			}
			w.play(&StepReport{}, a)
		}
	}
	do("online cluster", "lose c")
	before, err := w.s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name string
		c    state.Command
		want string
	}{
		{"move", state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: "b"}}, "release db on a, acquire db on b"},
		{"move to where it is", state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: "a"}}, ""},
		{"move to a foreign node", state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: "c"}}, "refused"},
		{"offline", state.Command{OfflineGroup: &state.OfflineGroup{Group: "db"}}, "release db on a"},
		{"clear what is well", state.Command{ClearGroup: &state.ClearGroup{Group: "db"}}, ""},
		{"start what runs", state.Command{NodeServices: &state.NodeServices{Nodes: []string{"a"}, Start: state.StartAuto}}, "already"},
		{"stop a node and move", state.Command{NodeServices: &state.NodeServices{Nodes: []string{"a"}, Stop: state.StopMove}}, "release db on a, acquire db on b"},
		{"confirm that c is down", state.Command{Proof: &state.Proof{Node: "c", Kind: state.ProofOperator, Sentence: "seen"}}, "acquire web on b"},
	} {
		p, err := Foresee(w.s, now, []*state.Command{&tc.c})
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		var got []string
		for _, d := range p.Decisions {
			got = append(got, d.Op+" "+d.Group+" on "+d.Node)
		}
		if p.Refused != "" {
			got = append(got, "refused")
		}
		if p.Already {
			got = append(got, "already")
		}
		if strings.Join(got, ", ") != tc.want {
			t.Errorf("%s: %q, not %q (%s)", tc.name, got, tc.want, p.Refused)
		}
	}
	if after, err := w.s.Encode(); err != nil || string(after) != string(before) {
		t.Error("the state that was asked about has changed")
	}
	if _, err := Foresee(state.New(), now, nil); err == nil {
		t.Error("no cluster, and no error")
	}
}
