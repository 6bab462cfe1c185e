package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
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

func TestWarningOfLossKeepsNoGroupOnABrokenNode(t *testing.T) {
	w := newGateWorld(t, cluster.NeverFallback)
	w.raise("n2", logIsOff)
	w.link("n2", false)
	w.after(0, false)
	w.after(w.patience, true)
}
