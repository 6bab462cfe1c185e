package health

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestStandbyOfLastResortIsNotDenied(t *testing.T) {
	for _, required := range []bool{false, true} {
		st := well()
		st.Conditions = []api.Condition{{Name: "gw", Required: required, Nodes: []api.ConditionResult{{Node: "node2", State: api.ConditionFails}}}}
		st.Groups[0].NoTakeover = &api.NoTakeover{Node: "node1", Why: "gw fails on node2"}
		st.Groups[0].Obstacles = []api.Obstacle{{Class: aCondition, Name: "gw"}}
		var what string
		for _, p := range Judge(st).Problems {
			if p.Code == "no_takeover" {
				what = p.What
			}
		}
		if what == "" || strings.Contains(what, "no node could take over") != required {
			t.Errorf("required %v: %q", required, what)
		}
	}
}
