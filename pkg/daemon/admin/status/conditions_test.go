package status

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// checked returns a state in which the group g has never run, and its condition passes on n1 and is unreported on n2.
func checked(c cluster.Condition) *state.State {
	c.Name = "c"
	node := func(name string) *state.Node {
		return &state.Node{Name: name, Incarnation: 1, Services: state.ServicesOn, Conditions: map[string]state.ConditionResult{}}
	}
	view := &state.State{Index: 1, Nodes: map[string]*state.Node{"n1": node("n1"), "n2": node("n2")}, Groups: map[string]*state.Group{"g": {}},
		Definition: &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "wit", Witness: true}}, Conditions: []cluster.Condition{c},
			ResourceGroups: []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1", "n2"}, Conditions: []string{"c"}}}}}
	view.Nodes["n1"].Conditions["c"] = state.ConditionResult{Passing: true}
	return view
}

var epoch = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)

func second(n int) time.Time { return epoch.Add(time.Duration(n) * time.Second) }

func TestMissingReportIsAwaitedForLimitedTime(t *testing.T) {
	view := checked(cluster.Condition{Script: "/check", Args: []string{"--password", "x"}})
	var missing missingReports
	at := func(n int) *api.Condition {
		view.Index++
		return &conditions(view, missing.of(view, second(n)), second(n))[0]
	}
	if c := at(0); len(c.Nodes) != 2 || c.On("n1").State != api.ConditionPasses || !c.On("n2").Awaited || !slices.Equal(c.Checks, []string{"/check"}) {
		t.Errorf("at first: %+v", c)
	}
	if r := at(60).On("n2"); r.Awaited || r.State != api.ConditionUnknown || !r.Since.Equal(second(0)) {
		t.Errorf("after a minute: %+v", r)
	}
	view.Nodes["n2"].Incarnation++
	if r := at(61).On("n2"); !r.Awaited {
		t.Errorf("after a boot: %+v", r)
	}
}

func TestConditionOfSilentNodeIsUnknown(t *testing.T) {
	view := checked(cluster.Condition{Processes: []string{"haproxy"}})
	view.Nodes["n1"].Lost = &state.Loss{}
	if r := conditions(view, nil, epoch)[0].On("n1"); r.State != api.ConditionUnknown || r.Awaited {
		t.Errorf("%+v", r)
	}
}

func TestFailedConditionOnHolderIsOutageUnlessPing(t *testing.T) {
	for want, c := range map[api.SpanState]cluster.Condition{api.SpanOutage: {Processes: []string{"haproxy"}}, api.SpanOnline: {Ping: []string{"192.0.2.1"}}} {
		view := checked(c)
		view.Nodes["n1"].Conditions["c"] = state.ConditionResult{}
		view.Groups["g"].Instances = map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}
		if span, _ := running(view, view.Definition.Group("g")); span.State != want {
			t.Errorf("%+v: %+v, want %s", c, span, want)
		}
	}
}

func TestFirstStartIsNotAnInterruption(t *testing.T) {
	view := checked(cluster.Condition{Processes: []string{"haproxy"}})
	g := view.Groups["g"]
	g.Generation, g.Instances = 1, map[string]*state.Instance{"n1": {State: state.Acquiring, Held: true, Incarnation: 1}}
	if f := interrupted(view, view.Definition.Group("g"), false, func() bool { return false }); f.State != availability.FirstStart {
		t.Errorf("%+v", f)
	}
}
