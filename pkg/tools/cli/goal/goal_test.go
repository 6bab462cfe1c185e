package goal

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// besideSBD is a cluster whose second node has no deadman, as that node sees it.
func besideSBD() *api.Status {
	return &api.Status{Cluster: api.Cluster{State: api.Unknown, LocalNode: "n2", Leader: "n1", Quorum: api.Quorum{Voters: 3, Alive: 2}},
		Nodes:    []api.Node{{Name: "n1", State: api.NodeOffline, Incarnation: 1, Voter: true}, {Name: "n2", State: api.NodeSilent, Incarnation: 1, Voter: true}},
		Concerns: []api.Problem{{Code: health.DeadmanGone, Node: "n2", Command: "systemctl start holdfast-deadman"}}}
}

func TestRestartHasFailedIfTheGroupHasMoved(t *testing.T) {
	on := func(node string) *api.Status {
		return &api.Status{Groups: []api.Group{{Name: "db", Instances: []api.Instance{{Node: node, State: api.GroupOnline}}}}}
	}
	g := RestartGoal(on("n1"), []string{"db"}, nil)
	if lacks := g.Missing(on("n1")); len(lacks) > 0 {
		t.Errorf("on its node, it lacks %q", lacks)
	}
	if why := g.Failed(on("n2")); len(g.Missing(on("n2"))) == 0 || !strings.Contains(why, "did not stay online on n1") {
		t.Errorf("after a move, it says %q", why)
	}
}

func TestClearWaitsForTheRestartsOfAMonitor(t *testing.T) {
	st := &api.Status{Groups: []api.Group{{Name: "db", Applications: []api.Application{{Name: "app", State: api.AppFailed}}}}}
	for _, restarting := range []bool{false, true} {
		st.Groups[0].Applications[0].Restarting = restarting
		if why := ClearGoal(st, []string{"db"}).Failed(st); (why == "") != restarting {
			t.Errorf("restarting %v: it says %q", restarting, why)
		}
	}
}

func TestNodeWithoutDeadmanReachesOnlyGoalsThatNeedNoLease(t *testing.T) {
	w := &Waiting{Goal: Goal{Missing: VoteMissing}}
	if w.Look(besideSBD(), time.Now()); w.Reached || !strings.Contains(w.Lacks[0], "systemctl start holdfast-deadman") {
		t.Errorf("reached: %v, lacks %q", w.Reached, w.Lacks)
	}
	w.Goal.WithoutLease = true
	cutOff := besideSBD()
	cutOff.Concerns = nil
	if w.Look(cutOff, time.Now()); w.Reached {
		t.Error("an old status counts")
	}
	if w.Look(besideSBD(), time.Now()); !w.Reached {
		t.Errorf("it lacks %q", w.Lacks)
	}
}
