//go:build linux

package e2e

import (
	"slices"
	"strings"
	"testing"
)

func TestPlanOptionLeavesServiceRunning(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{})
	at := w.online(group)
	other := w.nodes[(slices.Index(w.nodes, at)+1)%len(w.nodes)]
	version, pid := w.seen().Cluster.DefinitionVersion, w.appPID(at)
	for line, says := range map[string]string{
		"modify resource_group app_rg APPLICATIONS-=app": "!! application app of group app_rg is released on node " + at,
		"offline resource_group app_rg":                  "stop app_rg on " + at,
		"move resource_group app_rg NODE=" + other:       "then app_rg runs on " + other,
		"offline node " + at + " MANAGE=move":            "stop app_rg on " + at,
		"offline cluster":                                "stop app_rg on " + at,
		"restart resource_group app_rg":                  "restart the applications of app_rg on " + at,
	} {
		if out := w.clmgr(other, strings.Fields(line+" --plan")...); !strings.Contains(out, says) || !strings.Contains(out, "nothing was changed") {
			t.Errorf("%s --plan does not say %q:\n%s", line, says, out)
		}
	}
	if w.online(group) != at || w.appPID(at) != pid || w.seen().Cluster.DefinitionVersion != version {
		t.Error("a plan was carried out")
	}
}
