package operate

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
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
	masked := concern.Board{{Node: "n2", Group: "web", Blocks: true, What: "the unit is masked"}}
	enabled := concern.Board{{Node: "n2", Group: "web", What: "the unit is enabled"}}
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

func TestAdviceIsToldAndRefusesOnlyAStrictMove(t *testing.T) {
	differs := problem.StandbyDiffers.About("g1").In("g1").Because("the key is open")
	move := api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"}
	leave := api.Request{Op: api.OpStop, Manage: api.ManageMove, Nodes: []string{"n1"}}
	forced := leave
	forced.Force = true
	for name, c := range map[string]struct {
		on               string
		warning          problem.Cause
		request          api.Request
		unattended, told bool
	}{
		"move":             {on: "n2", warning: differs, request: move, told: true},
		"online":           {on: "n2", warning: differs, request: api.Request{Op: api.OpOnline, Groups: move.Groups, Node: "n2"}, told: true},
		"offline node":     {on: "n1", warning: problem.DataOutside.About("g1").In("g1").Because("the key is open"), request: leave, told: true},
		"a better standby": {on: "n2", warning: differs, request: leave},
		"data left behind": {on: "n1", warning: problem.DataOutside.About("g1").In("g1").Because("the key is open"), request: move, told: true},
		"other settings":   {on: "n2", warning: problem.ConfigDiffers.About("g1").In("g1").Because("the key is open"), request: move, told: true},
		"another standby":  {on: "n3", warning: differs, request: leave},
		"another group":    {on: "n2", warning: differs, request: api.Request{Op: api.OpMove, Groups: []string{"g2"}, Node: "n2"}},
		"all nodes stop":   {on: "n2", warning: differs, request: api.Request{Op: api.OpStop, Manage: api.ManageMove}},
		"shutdown":         {on: "n2", warning: differs, request: forced},
		"rolling update":   {on: "n2", warning: differs, request: leave, unattended: true},
	} {
		t.Run(name, func(t *testing.T) {
			cl, all := nodes(t)
			p, err := simulate.Foresee(cl.Member("n1").View(), time.Now(), []*state.Command{{NodeServices: &state.NodeServices{Start: state.StartAuto}}})
			if err != nil {
				t.Fatal(err)
			}
			view := *p.After
			view.Index, view.Concerns = cl.Member("n1").View().Index, concern.Board{{Node: c.on, Concern: concern.Of(c.warning)}}
			cl.Show(&view)
			who, r := api.Caller{Role: api.RoleAdmin}, c.request
			if !r.Force && !c.unattended {
				plan, err := all["n1"].Preview(t.Context(), who, api.PreviewRequest{Op: r.Op, Groups: r.Groups, Node: r.Node, Nodes: r.Nodes, Manage: r.Manage})
				if err != nil || plan.Refused != "" || strings.Contains(strings.Join(plan.Warnings, ""), "the key is open") != c.told {
					t.Errorf("the plan: %+v %v", plan, err)
				}
			}
			do := all["n2"].Do
			if c.unattended {
				do = Unattended{Operations: all["n2"]}.Do
			}
			for _, r.Strict = range []bool{true, false} {
				reply, err := do(t.Context(), who, r)
				if err != nil || reply.Strict != (c.told && r.Strict) || strings.Contains(reply.Refused, "warning") != reply.Strict ||
					r.Strict && len(reply.Warnings) > 0 != c.told {
					t.Errorf("strict %v: %+v %v", r.Strict, reply, err)
				}
			}
		})
	}
}
