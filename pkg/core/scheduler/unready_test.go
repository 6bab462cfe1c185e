package scheduler

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func (w *planWorld) troubled(node string, c concern.Concern) {
	w.t.Helper()
	w.do(state.Command{Concerns: &concern.Report{Node: node, Incarnation: 1, Source: "test", List: []concern.Concern{c}}})
}

func TestNodeWithFullDiskIsTriedAfterHealthyOnesAndBeforeUnreadyOnes(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}}})
	w.online("a", "n1")
	w.troubled("n2", concern.Of(problem.StateDiskFull.About("n2")))
	w.crash("n1")
	w.want("acquire a n3")
	w.troubled("n3", concern.Of(problem.DiskStalled.About("n3")))
	w.want("acquire a n2")
}

func TestChildReturnsToUnreadyNodeOnlyIfNoOtherIsReady(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "parent"}, {Name: "child", Nodes: []string{"n2", "n3"}}},
		Dependencies: []cluster.Dependency{{Parent: "parent", Child: "child"}}})
	w.online("parent", "n1")
	w.online("child", "n2")
	i := w.s.Instance("child", "n2")
	w.do(state.Command{Release: &state.Release{Node: "n2", Incarnation: 1, Group: "child", Generation: i.Generation, Cause: state.CauseParent, To: "n2"}})
	w.report("child", "n2", state.OutcomeReleased)
	w.want("acquire child n2")
	w.troubled("n2", concern.Of(problem.DiskStalled.About("n2")))
	w.want("acquire child n3")
	w.troubled("n3", concern.Of(problem.DiskStalled.About("n3")))
	w.want("acquire child n2")
}

func TestPlacementYieldsToFaultsThatCameAfterIt(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "a"}}})
	w.online("a", "n1")
	w.troubled("n2", concern.Of(problem.DiskStalled.About("n2")))
	w.do(state.Command{MoveGroup: &state.MoveGroup{Group: "a", Node: "n2"}})
	w.want("release a n1") // the operator has used force
	w.s.Concerns[0].Since = w.s.Group("a").Override.At.Add(time.Second)
	w.want()
	w.crash("n1")
	w.want("acquire a n3")
}
