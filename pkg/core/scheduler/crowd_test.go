package scheduler

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func weighing(name string, priority, weight int, nodes ...string) cluster.ResourceGroup {
	g := member(name, cluster.NeverFallback, nodes...)
	g.Priority, g.Weight = priority, weight
	return g
}

// crowded runs db, which needs 4, on n1, and each other group on its first node. Nodes take 6.
func crowded(t *testing.T, deps []cluster.Dependency, others ...cluster.ResourceGroup) *planWorld {
	t.Helper()
	w := newPlanWorld(t, &cluster.Definition{Nodes: []cluster.Node{{Name: "n1", Capacity: 6}, {Name: "n2", Capacity: 6}, {Name: "n3", Capacity: 6}},
		ResourceGroups: append(others, weighing("db", 10, 4, "n1", "n2", "n3")), Dependencies: deps})
	w.online("db", "n1")
	for i := range others {
		w.online(others[i].Name, others[i].Nodes[0])
	}
	w.want()
	return w
}

func TestPriorityDisplacesAsFewAsPossible(t *testing.T) {
	w := crowded(t, nil, weighing("a", 1, 2, "n2"), weighing("b", 1, 2, "n2"), weighing("c", 1, 2, "n2"),
		weighing("big", 5, 3, "n3"), weighing("cheap", 2, 2, "n3"))
	w.crash("n1")
	w.want("release big n3")
	w.releasing("big", "n3")
	w.want() // the room is not free yet
	w.report("big", "n3", state.OutcomeReleased)
	w.want("acquire db n3")
	w.online("db", "n3")
	w.want()
}

func TestOfEquallyFewTheLeastImportantYields(t *testing.T) {
	w := crowded(t, nil, weighing("full", 9, 6, "n2"), weighing("heavy", 5, 2, "n3"), weighing("light", 2, 1, "n3"))
	w.crash("n1")
	w.want("release light n3")
}

func TestNobodyYieldsInVain(t *testing.T) {
	for name, c := range map[string]struct {
		deps   []cluster.Dependency
		others []cluster.ResourceGroup
		want   []string
	}{
		"there is room":    {others: []cluster.ResourceGroup{weighing("a", 1, 6, "n2"), weighing("b", 1, 2, "n3")}, want: []string{"acquire db n3"}},
		"equal priorities": {others: []cluster.ResourceGroup{weighing("a", 10, 6, "n2"), weighing("b", 11, 6, "n3")}},
		"it is too little": {others: []cluster.ResourceGroup{weighing("a", 1, 3, "n2"), weighing("b", 11, 3, "n2"), weighing("c", 11, 6, "n3")}},
		"its own parent":   {[]cluster.Dependency{{Parent: "a", Child: "db"}}, []cluster.ResourceGroup{weighing("a", 1, 6, "n2"), weighing("b", 11, 6, "n3")}, nil},
		"an important child": {[]cluster.Dependency{{Parent: "a", Child: "b"}},
			[]cluster.ResourceGroup{weighing("a", 1, 6, "n2"), weighing("b", 11, 6, "n3")}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := crowded(t, c.deps, c.others...)
			w.crash("n1")
			w.want(c.want...)
		})
	}
}

func TestSuspendedGroupDoesNotYield(t *testing.T) {
	w := crowded(t, nil, weighing("a", 1, 6, "n2"), weighing("b", 2, 6, "n3"))
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "a"}})
	w.crash("n1")
	w.want("release b n3")
}

func TestDisplacedGroupTakesWhatRoomIsLeft(t *testing.T) {
	w := crowded(t, nil, weighing("a", 1, 3, "n2", "n3"), weighing("b", 11, 3, "n3"))
	w.crash("n1")
	w.settle()
	if a, db := w.s.Instance("a", "n3"), w.s.Instance("db", "n2"); a.State != state.Online || db.State != state.Online {
		t.Errorf("a is %s on n3, and db %s on n2", a.State, db.State)
	}
}
