package status

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestRiskySettingIsNamedAfterTheUpgrade(t *testing.T) {
	now := time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		format int
		waiver cluster.Waiver
		want   int
	}{
		"all daemons are new": {format: state.Format, want: 1},
		"a daemon is older":   {format: 13},
		"it is waived":        {format: state.Format, waiver: cluster.Waiver{Check: problem.CheckConfirmedWrites, Object: "application_controller db"}},
		"the waiver is over":  {format: state.Format, waiver: cluster.Waiver{Check: problem.CheckConfirmedWrites, Expires: "2027-01-01"}, want: 1},
	} {
		d := &cluster.Definition{Waivers: []cluster.Waiver{c.waiver},
			ApplicationControllers: []cluster.ApplicationController{{Name: "db", Agent: cluster.AgentPgsqlms, Promotable: true}},
			ResourceGroups:         []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1", "n2"}, Applications: []string{"db"}}}}
		d.Nodes = []cluster.Node{{Name: "n1"}, {Name: "n2"}}
		var s api.Status
		addRiskySettings(&s, &state.State{Definition: d, Nodes: map[string]*state.Node{"n2": {Name: "n2", Incarnation: 1, Format: c.format}}}, false, now)
		if len(s.Cluster.Findings) != c.want {
			t.Errorf("%s: %+v", name, s.Cluster.Findings)
		}
	}
}
