package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Each of 32 groups has its own node, and all have the same list. No swap is possible, and the planner must not try
// every combination to find that out: there are 2^31, and the leader plans in its loop.
func TestSwapSearchScalesToManyGroups(t *testing.T) {
	d := &cluster.Definition{Name: "c"}
	var nodes, groups []string
	for i := range 32 {
		nodes, groups = append(nodes, fmt.Sprintf("n%d", i+1)), append(groups, fmt.Sprintf("g%d", i+1))
		d.Nodes = append(d.Nodes, cluster.Node{Name: nodes[i]})
	}
	for _, g := range groups {
		d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: g, Nodes: nodes, Startup: cluster.OnlineOnFirstAvailable,
			Fallback: cluster.FallbackToHigherPriority})
	}
	d.Dependencies = []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{Intermediate: groups}}}
	d.Defaults()
	if p := d.Validate(); len(p) > 0 {
		t.Fatal(p)
	}
	w := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC))
	for i, node := range nodes {
		w.play(&StepReport{Step: i + 1, Do: "join " + node}, func(w *world) { w.join(node) })
	}
	for _, g := range groups {
		if on := whereIs(w.s, g, true); len(on) != 1 {
			t.Errorf("group %s is on %v", g, on)
		}
	}
	if p := scheduler.Plan(w.s, w.now); len(p.Decisions) > 0 {
		t.Errorf("something is still to be done: %v", p.Decisions)
	}
}
