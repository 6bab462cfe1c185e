package scheduler

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func enqueuePair(t *testing.T, ers cluster.ResourceGroup) *planWorld {
	t.Helper()
	return newPlanWorld(t, &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{ers, {Name: "ascs", Nodes: []string{"n1", "n2"}}},
		Dependencies: []cluster.Dependency{{Apart: []string{"ascs", "ers"}}}})
}

// The second group holds the only copy of the locks until the first is online.
func TestSecondGroupMovesOnlyWhenFirstIsOnline(t *testing.T) {
	w := enqueuePair(t, member("ers", cluster.NeverFallback, "n2", "n3"))
	w.online("ascs", "n1")
	w.online("ers", "n2")
	w.crash("n1")
	w.want("acquire ascs n2")
	w.acquiring("ascs", "n2")
	w.want()
	w.says("ers", "it runs beside ascs on n2, because it moves away only when ascs is online")
	w.report("ascs", "n2", state.OutcomeOnline)
	w.want("release ers n2")
	w.crash("n3")
	w.want()
	w.says("ers", "it runs beside ascs on n2, because no other node can take it: n3 is down")
}

func TestSecondGroupDoesNotFallBackWhileFirstRecovers(t *testing.T) {
	w := enqueuePair(t, member("ers", cluster.FallbackToHigherPriority, "n3", "n2"))
	w.online("ascs", "n1")
	w.online("ers", "n2")
	w.want("release ers n2")
	w.lost("n1")
	w.want()
	w.crash("n1")
	w.want("acquire ascs n2")
}
