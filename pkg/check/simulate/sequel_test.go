package simulate

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// chained adds chains of dependencies to a random cluster, mostly of groups that compete for nothing.
func chained(r *rand.Rand, d *cluster.Definition) {
	for i := range 12 {
		g := randomGroup(r, d, fmt.Sprint("link", i))
		if r.IntN(12) > 0 {
			g.Weight, g.Startup, g.Fallover, g.NodePriorityPolicy = 0, cluster.OnlineOnFirstAvailable, cluster.FalloverToNextPriority, ""
			g.Nodes = d.NodeNames()
			r.Shuffle(len(g.Nodes), reflect.Swapper(g.Nodes))
		}
		d.ResourceGroups = append(d.ResourceGroups, g)
		for range r.IntN(2) + min(i, 1) {
			if up := d.ResourceGroups[len(d.ResourceGroups)-2-r.IntN(min(i+1, 2))].Name; r.IntN(6) > 0 {
				d.Dependencies = append(d.Dependencies, cluster.Dependency{Parent: up, Child: g.Name})
			} else {
				d.Dependencies = append(d.Dependencies, cluster.Dependency{Start: g.Name, After: up})
			}
			if len(d.Validate()) > 0 {
				d.Dependencies = d.Dependencies[:len(d.Dependencies)-1]
			}
		}
	}
}

func TestSequelDecidesLikeWholePlans(t *testing.T) {
	worlds, compared := 400, 0
	if testing.Short() {
		worlds = 40
	}
	for seed := range uint64(worlds) {
		r := rand.New(rand.NewPCG(seed, 3))
		d := randomCluster(r)
		if chained(r, d); len(d.Validate()) > 0 {
			continue
		}
		start := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
		quick, whole := newWorld(d, start), newWorld(d, start)
		whole.whole = true
		for i, do := 0, "online cluster"; i < 25; i, do = i+1, randomStep(r, d) {
			a, err := (&parser{def: d}).parse(do)
			if err != nil {
				t.Fatal(err)
			}
			got, want := &StepReport{Do: do}, &StepReport{Do: do}
			quick.play(got, a)
			whole.play(want, a)
			if compared += len(want.Decisions); !reflect.DeepEqual(got, want) || len(got.Failed) > 0 {
				t.Fatalf("seed %d, step %d, %s:\n%s\ngot  %+v %v\nwant %+v", seed, i, do, describe(d), got.Decisions, got.Failed, want.Decisions)
			}
		}
	}
	if compared < 20*worlds {
		t.Errorf("only %d decisions were compared", compared)
	}
}
