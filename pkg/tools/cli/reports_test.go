package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestReports(t *testing.T) {
	l := newLab(t)
	for _, r := range clutils.Reports {
		got := l.call(t.Context(), session.Env{Name: "clmgr"}, "view", "report", r.Name)
		if tool := l.call(t.Context(), session.Env{Name: r.Tool}); got.status != 0 || got.out != tool.out {
			t.Errorf("%s: %+v", r.Name, got)
		}
	}
	if got := l.call(t.Context(), session.Env{Name: "clmgr"}, "view", "report"); got.status != 0 || strings.Count(got.out, "\n") != len(clutils.Reports)+1 { // and availability
		t.Errorf("%+v", got)
	}
	if got := l.call(t.Context(), session.Env{Name: "clmgr"}, "view", "report", "statsu"); got.status != exit.NotFound || !strings.Contains(got.errors, "status") {
		t.Errorf("%+v", got)
	}
	l.backend.Change(func(st *api.Status) {
		*st = api.Status{Instance: st.Instance, Cluster: api.Cluster{State: api.ClusterNotConfigured}}
	})
	if got := l.call(t.Context(), session.Env{Name: "clmgr"}, "view", "report", "status"); got.status != exit.Dependency || got.out != "" {
		t.Errorf("without a cluster: %+v", got)
	}
}
