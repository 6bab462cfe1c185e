package operate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// runningOnN1 has the groups db and web on n1. db may run only there, and must yield to shop, which is on n2.
func runningOnN1() *state.State {
	d := membertest.Definition("n1", "n2")
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1"}}, {Name: "shop", Nodes: []string{"n2", "n1"}},
		{Name: "web", Nodes: []string{"n1", "n2"}}}
	d.Dependencies = []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{High: []string{"shop"}, Low: []string{"db"}}}}
	d.Defaults()
	view := &state.State{Definition: d, Nodes: map[string]*state.Node{}, Groups: map[string]*state.Group{}}
	for _, name := range d.NodeNames() {
		view.Nodes[name] = &state.Node{Name: name, Incarnation: 1, Services: state.ServicesOn, UpSince: 1, Armed: &lease.Armed{Class: lease.Independent, Mode: "a"}}
	}
	for _, g := range d.ResourceGroups {
		view.Groups[g.Name] = &state.Group{Name: g.Name, Phase: state.PhaseActive,
			Instances: map[string]*state.Instance{g.Nodes[0]: {State: state.Online, Held: true, Incarnation: 1}}}
	}
	return view
}

func warningOnN1(k *problem.Kind) concern.Board {
	return concern.Board{{Node: "n1", Code: k.Code, Group: "db", What: "a file is missing"}}
}

// A restart of a PostgreSQL that lacked WAL left it down for good, although a checkpoint would have mended it.
func TestStopThatWouldLoseDataIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		open    *problem.Kind
		request api.Request
		refused bool
	}{
		"the group":           {problem.WALMissing, api.Request{Op: api.OpRestart, Groups: []string{"web", "db"}}, true},
		"forced":              {problem.WALMissing, api.Request{Op: api.OpRestart, Groups: []string{"db"}, Force: true}, false},
		"another group":       {problem.WALMissing, api.Request{Op: api.OpRestart, Groups: []string{"web"}}, false},
		"another warning":     {problem.StandbyDiffers, api.Request{Op: api.OpRestart, Groups: []string{"db"}}, false},
		"offline":             {problem.WALMissing, api.Request{Op: api.OpOffline, Groups: []string{"db"}}, true},
		"elsewhere":           {problem.WALMissing, api.Request{Op: api.OpOffline, Groups: []string{"db"}, Node: "n2"}, false},
		"its node":            {problem.LogNotWritten, api.Request{Op: api.OpStop, Nodes: []string{"n1", "n2"}}, true},
		"all nodes":           {problem.WALMissing, api.Request{Op: api.OpStop, Manage: api.ManageMove}, true},
		"another node":        {problem.WALMissing, api.Request{Op: api.OpStop, Nodes: []string{"n2"}}, false},
		"left running":        {problem.WALMissing, api.Request{Op: api.OpStop, Nodes: []string{"n1"}, Manage: api.ManageUnmanage}, false},
		"suspended":           {problem.WALMissing, api.Request{Op: api.OpSuspend, Groups: []string{"db"}}, false},
		"it must yield":       {problem.WALMissing, api.Request{Op: api.OpMove, Groups: []string{"shop"}, Node: "n1"}, true},
		"another group moves": {problem.WALMissing, api.Request{Op: api.OpMove, Groups: []string{"web"}, Node: "n2"}, false},
		"it is online":        {problem.WALMissing, api.Request{Op: api.OpOnline, Groups: []string{"db"}}, false},
	} {
		why := advice.Ask(t.Context(), warningOnN1(c.open), nil, unforcedSteps(runningOnN1(), c.request, time.Now()), false).Refused
		if strings.Contains(why, "a file is missing") != c.refused {
			t.Errorf("%s: got %q", name, why)
		}
	}
}

// The return of a node and the end of a placement name no stop, but each led to a fallback that lost writes.
func TestFallbackThatARequestCausesCountsAsItsStop(t *testing.T) {
	for name, c := range map[string]struct {
		before  func(*state.State)
		request api.Request
		stops   bool
	}{
		"the home node starts": {func(s *state.State) { s.Nodes["n2"].Services, s.Nodes["n2"].UpSince = state.ServicesOff, 0 },
			api.Request{Op: api.OpStart, Nodes: []string{"n2"}}, true},
		"the placement ends": {func(s *state.State) { s.Groups["web"].Override = &state.Override{Node: "n1"} },
			api.Request{Op: api.OpUnsetPriority, Groups: []string{"web"}}, true},
		"it falls back anyway": {func(*state.State) {}, api.Request{Op: api.OpSuspend, Groups: []string{"db"}}, false},
	} {
		view := runningOnN1()
		view.Definition.Group("web").Nodes = []string{"n2", "n1"}
		view.Definition.Group("web").Fallback = cluster.FallbackToHigherPriority
		view.Groups["shop"].Instances, view.Groups["shop"].Offline = map[string]*state.Instance{}, true
		c.before(view)
		if got := unforcedSteps(view, c.request, time.Now()); slices.Contains(got, concern.Step{Group: "web", From: "n1", To: "n2"}) != c.stops {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func lossOfDB(_ context.Context, steps []concern.Step) concern.Board {
	if slices.Contains(steps, concern.Step{Group: "db", From: "n1"}) {
		return warningOnN1(problem.WALMissing)
	}
	return nil
}

// A file was removed and the group restarted in one line, before any warning was open.
func TestStopGetsANewLook(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Show(runningOnN1())
	o := New(c.Member("n1"), Needs{Board: fakeBoard{}, Look: lossOfDB})
	reply, err := o.request(t.Context(), api.Caller{}, api.Request{Op: api.OpRestart, Groups: []string{"db"}}, false)
	if err != nil || !strings.Contains(reply.Refused, "a file is missing") {
		t.Errorf("%+v %v", reply, err)
	}
}

// A look at a disk that hung used up the request's own time, and the operator was told that no leader answers.
func TestSlowLookLeavesTimeForTheRequest(t *testing.T) {
	for _, asked := range []string{"n1", "n2"} {
		synctest.Test(t, func(t *testing.T) {
			c, all := nodes(t)
			c.Lead("n1")
			c.Show(runningOnN1())
			all["n1"].needs.Look = func(ctx context.Context, steps []concern.Step) concern.Board {
				if sleep.For(ctx, advice.LookLimit+time.Second) != nil {
					return nil
				}
				return lossOfDB(ctx, steps)
			}
			r, err := all[asked].Run(t.Context(), Operation{Request: &api.Request{Op: api.OpRestart, Groups: []string{"db"}}})
			if err != nil || !strings.Contains(r.Reply.Refused, "a file is missing") {
				t.Errorf("asked on %s: %+v %v", asked, r, err)
			}
		})
	}
}

// The child's failed release would reset its node, which has no part in the move.
func TestMoveIsRefusedIfAChildCannotBeReleased(t *testing.T) {
	view := runningOnN1()
	view.Definition.Dependencies = []cluster.Dependency{{Parent: "web", Child: "db"}}
	open := warningOnN1(problem.CannotLeave)
	move := api.Request{Op: api.OpMove, Groups: []string{"web"}, Node: "n2", RestartChildren: true}
	if why := advice.Ask(t.Context(), open, nil, unforcedSteps(view, move, time.Now()), false).Refused; !strings.Contains(why, "group db runs on") {
		t.Errorf("the move of the parent: %q", why)
	}
	offline := api.Request{Op: api.OpOffline, Groups: []string{"db"}}
	if why := advice.Ask(t.Context(), open, nil, unforcedSteps(view, offline, time.Now()), false).Refused; why != "" {
		t.Errorf("a stop that gives nothing away: %q", why)
	}
}
