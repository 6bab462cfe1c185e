package scheduler

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestChildWaitsUntilItsParentServes(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{Dependencies: []cluster.Dependency{{Parent: "db", Child: "web"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "db", Applications: []string{"pg"}}, {Name: "web"}}})
	w.acquiring("db", "n1")
	i := w.s.Instance("db", "n1")
	has := func(trouble state.Trouble) {
		w.do(state.Command{AppReport: &state.AppReport{Node: "n1", Incarnation: i.Incarnation, Group: "db", Generation: i.Generation, Application: "pg", Trouble: trouble}})
	}
	w.do(state.Command{Report: &state.Report{Node: "n1", Incarnation: i.Incarnation, Group: "db", Generation: i.Generation, Outcome: state.OutcomeOnline, Starting: true}})
	w.want()
	if next := Queued(w.s, start)["web"]; next.Node != "n1" || next.Reason != "it starts after its parent db serves" {
		t.Errorf("the forecast is %+v", next)
	}
	w.report("db", "n1", state.OutcomeOnline)
	w.want("acquire web n1")
	has(state.TroubleRestarting)
	w.want()
	has(state.TroubleFailed)
	w.want()
	w.says("web", "its parent db has a failed application")
	has(state.TroubleUnwatched)
	w.want("acquire web n1")
}
