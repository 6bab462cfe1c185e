package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestStopThatStrandsGroupNeedsConsent(t *testing.T) {
	for _, tc := range []struct {
		line, answer string
		terminal     bool
		asks, stops  bool
	}{
		{"offline node node1 MANAGE=move", "no", true, true, false},
		{"offline node node1 MANAGE=move", "yes", true, true, true},
		{"offline node node1 MANAGE=move", "", false, true, false},
		{"--yes offline node node1 MANAGE=move", "", false, false, true},
		{"-f offline node node1 MANAGE=move", "", true, false, true},
		{"offline node node1 MANAGE=offline", "", true, false, true},
		{"offline node node1,node2,node3 MANAGE=move", "", true, false, true},
		{"offline cluster MANAGE=move", "", true, false, true},
	} {
		l := newLab(t)
		l.accept(nil)
		l.backend.Own = []api.Answer{api.CallPreview.Of(func(context.Context, api.PreviewRequest) (api.Preview, error) {
			return api.Preview{Groups: []api.PreviewGroup{{Group: "rg1", Before: []api.PreviewPlace{{Node: "node1", State: api.GroupOnline}}}}}, nil
		})}
		env := session.Env{Terminal: tc.terminal, Columns: 100, Width: 100, Stdin: strings.NewReader(tc.answer + "\n")}
		got := l.call(t.Context(), env, strings.Fields("--no-wait "+tc.line)...)
		if strings.Contains(got.errors, "No other node can take rg1") != tc.asks || (len(l.backend.Requests()) == 1) != tc.stops || (got.status == 0) != tc.stops {
			t.Errorf("%+v: %d %q %q", tc, got.status, got.out, got.errors)
		}
	}
}

func TestStopOfNodeWarnsIfItsVoteIsNeeded(t *testing.T) {
	for _, tc := range []struct {
		alive  int
		bridge string
		warns  bool
	}{{3, "", false}, {2, "", true}, {3, "node1", true}, {3, "node3", false}} {
		l := newLab(t)
		l.accept(nil)
		l.backend.Change(func(st *api.Status) {
			st.Cluster.Quorum.Alive, st.Cluster.Quorum.Bridge, st.Nodes[0].Voter = tc.alive, tc.bridge, true
		})
		got := l.run("--no-wait", "offline", "node", "node1", "MANAGE=move")
		if got.status != 0 || strings.Contains(got.errors, "do not reboot node1") != tc.warns {
			t.Errorf("%+v: %d %q", tc, got.status, got.errors)
		}
	}
}
