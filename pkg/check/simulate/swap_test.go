package simulate

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Groups that may not share a node and fall back automatically never stay in positions that a swap of two would fix,
// whatever has happened to the nodes. The checker verifies at each start that no two share a node and none is on two.
func TestFallbackSwapsMutuallyExclusiveGroups(t *testing.T) {
	exchanges := 0
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 7))
		d := &cluster.Definition{Name: "c"}
		n := 2 + r.IntN(4)
		for i := range n {
			d.Nodes = append(d.Nodes, cluster.Node{Name: fmt.Sprintf("n%d", i+1)})
		}
		var names []string
		for i := range 2 + r.IntN(n-1) {
			g := cluster.ResourceGroup{Name: fmt.Sprintf("g%d", i+1), Startup: cluster.OnlineOnFirstAvailable, Fallback: cluster.FallbackToHigherPriority}
			for _, k := range r.Perm(n) {
				g.Nodes = append(g.Nodes, d.Nodes[k].Name)
			}
			names = append(names, g.Name)
			d.ResourceGroups = append(d.ResourceGroups, g)
		}
		d.Dependencies = []cluster.Dependency{{DifferentNodes: &cluster.DifferentNodes{Intermediate: names}}}
		d.Defaults()
		if p := d.Validate(); len(p) > 0 {
			t.Fatalf("seed %d: %v", seed, p)
		}
		w := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC))
		for i := range 30 {
			node := d.Nodes[r.IntN(n)].Name
			s := &StepReport{Step: i + 1, Do: "crash or join " + node}
			w.play(s, func(w *world) {
				if w.machines[node].alive && r.IntN(3) == 0 {
					w.crash(node)
				} else {
					w.join(node)
				}
			})
			if len(s.Failed) > 0 {
				t.Fatalf("seed %d, step %d: %v\n%s", seed, i, s.Failed, describe(d))
			}
			where := map[string]string{}
			for _, g := range names {
				if on := whereIs(w.s, g, true); len(on) == 1 {
					where[g] = on[0]
				}
			}
			for _, a := range names {
				for _, b := range names {
					ga, gb := d.Group(a), d.Group(b)
					if a < b && where[a] != "" && where[b] != "" && ga.Rank(where[b]) < ga.Rank(where[a]) && gb.Rank(where[a]) < gb.Rank(where[b]) {
						t.Fatalf("seed %d, step %d: %s on %s and %s on %s want to change places\n%s", seed, i, a, where[a], b, where[b], describe(d))
					}
				}
			}
			released := map[string]bool{}
			for _, x := range s.Decisions {
				if x.Op == "release" {
					released[x.Group] = true
				}
			}
			if len(released) > 1 {
				exchanges++
			}
		}
	}
	if exchanges < 50 {
		t.Errorf("there were only %d exchanges: the test does not reach them", exchanges)
	}
}
