package define

import (
	"context"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A new address restarted a PostgreSQL that lacked WAL, and it did not start again.
func TestChangeThatWouldLoseDataIsRefused(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "pg", StartScript: "/s", StopScript: "/t"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}, Applications: []string{"pg"}}}
	d.Defaults()
	c.Found(d)
	own := c.Member("n1")
	view := *own.View()
	view.Groups = map[string]*state.Group{"db": {Name: "db", Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true}}}}
	remove := func(d *cluster.Definition) { d.ResourceGroups[0].Applications = nil }
	for name, c := range map[string]struct {
		open    *problem.Kind
		edit    func(*cluster.Definition)
		refused bool
	}{
		"its application is removed": {problem.WALMissing, remove, true},
		"another warning":            {problem.StandbyDiffers, remove, false},
		"nothing stops":              {problem.WALMissing, func(d *cluster.Definition) { d.ResourceGroups[0].Priority = 3 }, false},
	} {
		next := view.Definition.Clone()
		c.edit(next)
		open := concern.Board{{Node: "n1", Code: c.open.Code, Group: "db"}}
		logged, lookedAt := view, Needs{Look: func(context.Context, []concern.Step) concern.Board { return open }}
		logged.Concerns = open
		if _, err := (&Definitions{Member: own}).consent(t.Context(), &logged, next, false); (err != nil) != c.refused {
			t.Errorf("%s, with an open warning: got %v", name, err)
		}
		if _, err := (&Definitions{Member: own, needs: lookedAt}).consent(t.Context(), &view, next, false); (err != nil) != c.refused {
			t.Errorf("%s, with a warning that only a new look finds: got %v", name, err)
		}
	}
}

func TestChangeTellsOfWarningsAgainstItsMoves(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "a", Nodes: d.NodeNames()}, {Name: "db", Nodes: d.NodeNames()}}
	d.Defaults()
	c.Found(d)
	c.Commit(&state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
	own := c.Member("n1")
	for group, node := range map[string]string{"a": "n2", "db": "n1"} {
		incarnation := own.View().Node(node).Incarnation
		c.Commit(&state.Command{Acquire: &state.Acquire{Group: group, Node: node, Incarnation: incarnation, Reason: "test"}})
		c.Commit(&state.Command{Report: &state.Report{Group: group, Node: node, Incarnation: incarnation,
			Generation: own.View().Instance(group, node).Generation, Outcome: state.OutcomeOnline}})
	}
	for warns, told := range map[string]bool{"n2": true, "n3": false} {
		view := *own.View()
		view.Concerns = concern.Board{{Node: warns, Code: problem.StandbyDiffers.Code, Group: "db", What: "it differs"}}
		next := view.Definition.Clone()
		next.Dependencies = []cluster.Dependency{{SameNode: []string{"a", "db"}}}
		for _, strict := range []bool{false, true} {
			a, err := (&Definitions{Member: own}).consent(t.Context(), &view, next, strict)
			if err != nil || len(a.Warnings) > 0 != told || a.Refused != "" != (told && strict) {
				t.Errorf("with a warning of %s, strict %v: got %+v, %v", warns, strict, a, err)
			}
		}
	}
}
