package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

var logIsOff = concern.Concern{Code: cause.StartLosesData.Code, Group: "a", What: "its log is off"}

// A restart was refused, and then the return of the home node moved the group and lost its writes.
func TestFallbackWaitsWhileAStopWouldLoseData(t *testing.T) {
	w := newGateWorld(t, cluster.FallbackToHigherPriority)
	w.raise("n2", logIsOff)
	w.after(0, false)
	w.after(time.Hour, false)
	if said := strings.Join(Explain(w.s, "a", w.wall).Sentences, " "); !strings.Contains(said, "its log is off") {
		t.Errorf("explain says: %s", said)
	}
	w.raise("n2")
	w.planner.Plan(w.s, w.now, w.wall)
	w.after(time.Hour, true)
}

// The home node's Redis had replicaof. An operator's move there was refused, but the fallback went and lost all rows.
func TestFallbackHeedsEveryWarningThatRefusesAPlannedMove(t *testing.T) {
	for node, code := range map[string]string{"n1": cause.StandbyDiffers.Code, "n2": cause.DataOutside.Code} {
		w := newGateWorld(t, cluster.FallbackToHigherPriority)
		w.raise(node, concern.Concern{Code: code, Group: "a", What: "it may lose rows"})
		w.after(0, false)
		w.after(time.Hour, false)
		if said := strings.Join(Explain(w.s, "a", w.wall).Sentences, " "); !strings.Contains(said, "does not fall back to n1, because a warning is open") {
			t.Errorf("explain says: %s", said)
		}
		w.link("n2", false)
		w.after(0, false)
		w.after(w.patience, true)
	}
}

// A drop-in on the home node gave PostgreSQL another data directory, in a form that no list of settings had.
func TestAnotherConfigurationHoldsBackTheFallbackOfData(t *testing.T) {
	for _, disks := range [][]string{nil, {"data"}} {
		w := newGateWorld(t, cluster.FallbackToHigherPriority)
		w.s.Definition.FileSystems = []cluster.FileSystem{{Name: "data", Device: "/dev/data", MountPoint: "/data"}}
		w.s.Definition.ResourceGroups[0].FileSystems = disks
		w.raise("n1", concern.Concern{Code: cause.ConfigDiffers.Code, Group: "a", What: "a file differs"})
		w.after(0, false)
		w.after(w.patience, disks == nil)
	}
}

func TestWarningOfLossKeepsNoGroupOnABrokenNode(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	w.raise("n2", logIsOff)
	w.link("n2", false)
	w.after(0, false)
	w.after(w.patience, true)
}

// The child stops first, so the look for lost data must come before a release that is no fallback.
func TestPlanNamesTheGroupsThatStopForAPreference(t *testing.T) {
	w := newPlanWorld(t, &cluster.Definition{
		ResourceGroups: []cluster.ResourceGroup{member("a", cluster.FallbackToHigherPriority, "n1", "n2"),
			member("b", cluster.NeverFallback, "n1", "n2"), member("c", cluster.NeverFallback, "n1", "n2")},
		Dependencies: []cluster.Dependency{{Parent: "a", Child: "b"}}})
	for _, group := range []string{"a", "b", "c"} {
		w.online(group, "n2")
	}
	r := Plan(w.s, start)
	if !slices.Equal(r.Preferred, []Preference{{Group: "a", To: "n1"}, {Group: "b"}}) || len(r.Decisions) != 1 || r.Decisions[0].Group != "b" || !r.MayServePreference(r.Decisions[0]) {
		t.Errorf("the plan is %+v", r)
	}
	if r.MayServePreference(Decision{Op: OpRelease, Cause: state.CauseFailure}) || r.MayServePreference(Decision{Op: OpAcquire}) {
		t.Error("a failover would wait for the look")
	}
	w.do(state.Command{Concerns: &concern.Report{Node: "n2", Incarnation: w.s.Nodes["n2"].Incarnation, Source: "test", List: []concern.Concern{logIsOff}}})
	if r = Plan(w.s, start); len(r.Preferred)+len(r.Decisions) > 0 || r.MayServePreference(Decision{Op: OpRelease, Cause: state.CauseParent}) {
		t.Errorf("with a warning the plan is %+v", r)
	}
}
