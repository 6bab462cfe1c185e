package scheduler

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func ordered(first, last []string, groups ...cluster.ResourceGroup) *cluster.Definition {
	return &cluster.Definition{ResourceGroups: groups, Settings: cluster.Settings{AcquisitionOrder: first, ReleaseOrder: last}}
}

// On each node, the listed groups start one at a time in list order, and then the others start concurrently.
func TestAcquisitionOrder(t *testing.T) {
	w := newPlanWorld(t, ordered([]string{"c", "a"}, nil, cluster.ResourceGroup{Name: "a"}, cluster.ResourceGroup{Name: "b"}, cluster.ResourceGroup{Name: "c"},
		cluster.ResourceGroup{Name: "d"}, cluster.ResourceGroup{Name: "e", Nodes: []string{"n2"}}))
	w.want("acquire c n1", "acquire e n2")
	w.online("e", "n2")
	w.acquiring("c", "n1")
	w.want()
	w.report("c", "n1", state.OutcomeOnline)
	w.want("acquire a n1")
	w.acquiring("a", "n1")
	w.want()
	w.report("a", "n1", state.OutcomeAcquireFailed) // a group that failed here blocks no others here
	w.want("acquire a n2", "acquire b n1", "acquire d n1")
}

// An order that a dependency contradicts gives way to it.
func TestDependenciesOverrideAcquisitionOrder(t *testing.T) {
	d := ordered([]string{"child", "parent"}, []string{"parent", "child"}, cluster.ResourceGroup{Name: "parent"}, cluster.ResourceGroup{Name: "child"})
	d.Dependencies = []cluster.Dependency{{Parent: "parent", Child: "child"}}
	w := newPlanWorld(t, d)
	w.want("acquire parent n1")
	w.online("parent", "n1")
	w.want("acquire child n1")
	w.online("child", "n1")
	w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Stop: state.StopOffline}})
	w.want("release child n1")
}

// Release is the mirror image: the unlisted groups stop concurrently, then the listed ones one at a time.
func TestReleaseOrder(t *testing.T) {
	w := newPlanWorld(t, ordered(nil, []string{"c", "a"}, cluster.ResourceGroup{Name: "a"}, cluster.ResourceGroup{Name: "b"}, cluster.ResourceGroup{Name: "c"},
		concurrent("d")))
	for _, g := range []string{"a", "b", "c", "d"} {
		w.online(g, "n1")
	}
	w.online("d", "n2")
	w.online("d", "n3")
	w.do(state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Stop: state.StopOffline}})
	stopping := func(group string) {
		i := w.s.Instance(group, "n1")
		w.do(state.Command{Release: &state.Release{Node: "n1", Incarnation: i.Incarnation, Group: group, Generation: i.Generation, Cause: state.CauseStop, Reason: "test"}})
	}
	w.want("release b n1", "release d n1")
	stopping("b")
	stopping("d")
	w.want()
	w.report("b", "n1", state.OutcomeReleased)
	w.report("d", "n1", state.OutcomeReleased)
	w.want("release c n1")
	stopping("c")
	w.want()
	w.report("c", "n1", state.OutcomeReleased)
	w.want("release a n1")
}
