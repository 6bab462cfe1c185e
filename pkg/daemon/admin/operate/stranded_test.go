package operate

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// threeNodes returns a cluster in which db runs on n1, and has a required condition that passes everywhere.
func threeNodes() *state.State {
	d := membertest.Definition("n1", "n2", "n3")
	d.Conditions = []cluster.Condition{{Name: "primary", Script: "/opt/check", Required: true}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2", "n3"}, Conditions: []string{"primary"}}}
	d.Defaults()
	view := &state.State{Definition: d, Nodes: map[string]*state.Node{},
		Groups: map[string]*state.Group{"db": {Name: "db", Phase: state.PhaseActive,
			Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}}}}
	for _, name := range d.ServingNodes() {
		view.Nodes[name] = &state.Node{Name: name, Incarnation: 1, Services: state.ServicesOn, UpSince: 1,
			Armed: &lease.Armed{Class: lease.Independent, Mode: "a"}, Conditions: map[string]state.ConditionResult{"primary": {Passing: true}}}
	}
	return view
}

func TestStopIsRefusedIfRunningNodesCannotTakeGroup(t *testing.T) {
	now := time.Now()
	barred := func(v *state.State) {
		v.Nodes["n2"].Conditions["primary"], v.Nodes["n3"].Conditions["primary"] = state.ConditionResult{}, state.ConditionResult{}
	}
	bringOffline := func(v *state.State) { v.Definition.ResourceGroups[0].Fallover = cluster.FalloverBringOffline }
	for _, c := range []struct {
		name    string
		change  func(*state.State)
		stop    []string
		refused bool
	}{
		{"a standby is ready", func(*state.State) {}, []string{"n1", "n2"}, false},
		{"a required condition fails on the standbys", barred, []string{"n1"}, true},
		{"all nodes are named", barred, []string{"n1", "n2", "n3"}, false},
		{"the cluster stops", barred, nil, false},
		{"the only ready standby stops too", func(v *state.State) { v.Nodes["n3"].Conditions["primary"] = state.ConditionResult{} }, []string{"n1", "n2"}, true},
		{"the application has failed on the standbys", func(v *state.State) {
			mark := &state.Mark{Kind: state.MarkApplication, At: now}
			v.Groups["db"].Marks = map[string]*state.Mark{"n2": mark, "n3": mark}
		}, []string{"n1"}, true},
		{"BO allows a planned move", bringOffline, []string{"n1"}, false},
		{"BO and a failing condition", func(v *state.State) { bringOffline(v); barred(v) }, []string{"n1"}, true},
		{"a takeover would need a proof", func(v *state.State) { v.Nodes["n1"].Armed = nil }, []string{"n1"}, false},
		{"the group is bound to its node", func(v *state.State) { v.Definition.ResourceGroups[0].Nodes = []string{"n1"} }, []string{"n1"}, false},
		{"the last node stops", func(v *state.State) {
			v.Nodes["n2"].Services, v.Nodes["n3"].Services = state.ServicesOff, state.ServicesOff
		}, []string{"n1"}, false},
	} {
		view := threeNodes()
		c.change(view)
		if why := needlessStop(view, nil, api.Request{Op: api.OpStop, Manage: api.ManageMove, Nodes: c.stop}, now); (why != "") != c.refused {
			t.Errorf("%s: got %q", c.name, why)
		}
	}
}
