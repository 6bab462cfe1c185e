package operate

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

func TestGroupIsNotStoppedForUnreadyTarget(t *testing.T) {
	d := membertest.Definition("n1", "n2")
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "web", Nodes: []string{"n1", "n2"}}}
	d.Defaults()
	up := func(name string) *state.Node {
		return &state.Node{Name: name, Incarnation: 1, Services: state.ServicesOn, UpSince: 1, Armed: &lease.Armed{Class: lease.Independent, Mode: "a"}}
	}
	view := &state.State{Definition: d, Nodes: map[string]*state.Node{"n1": up("n1"), "n2": up("n2")},
		Groups: map[string]*state.Group{"web": {Name: "web", Phase: state.PhaseActive,
			Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}}}}
	masked := concern.Board{{Node: "n2", Concern: concern.Concern{Group: "web", Blocks: true, What: "the unit is masked"}}}
	enabled := concern.Board{{Node: "n2", Concern: concern.Concern{Group: "web", What: "the unit is enabled"}}}
	for _, c := range []struct {
		request api.Request
		refused bool
	}{
		{api.Request{Op: api.OpMove, Groups: []string{"web"}, Node: "n2"}, true},
		{api.Request{Op: api.OpOnline, Groups: []string{"web"}, Node: "n2"}, true},
		{api.Request{Op: api.OpStop, Manage: api.ManageMove, Nodes: []string{"n1"}}, true},
		{api.Request{Op: api.OpStop, Manage: api.ManageMove, Nodes: []string{"n1"}, Force: true}, false},
		{api.Request{Op: api.OpStop, Manage: api.ManageMove, Nodes: []string{"n2"}}, false},
		{api.Request{Op: api.OpStop, Manage: api.ManageMove, Nodes: []string{"n1", "n2"}}, false},
		{api.Request{Op: api.OpStop, Manage: api.ManageOffline, Nodes: []string{"n1"}}, false},
		{api.Request{Op: api.OpMove, Groups: []string{"unknown"}, Node: "n2"}, false},
	} {
		if why := needlessStop(view, masked, c.request, time.Now()); strings.Contains(why, "the unit is masked") != c.refused {
			t.Errorf("%+v: got %q", c.request, why)
		}
		if why := needlessStop(view, enabled, c.request, time.Now()); why != "" {
			t.Errorf("%+v: a mere warning refuses it: %s", c.request, why)
		}
	}
}
