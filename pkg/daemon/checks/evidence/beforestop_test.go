package evidence

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

var shopOnN1 = map[string][]string{"n1": {"shop"}}

func TestLookBeforeStopFindsWhatNoRoundHasSeen(t *testing.T) {
	for name, suspended := range map[string]bool{"at rest": false, "suspended": true} {
		t.Run(name, func(t *testing.T) {
			inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
				view := *n1.View()
				view.Groups = map[string]*state.Group{"shop": {Name: "shop", Suspended: suspended, Instances: view.Groups["shop"].Instances}}
				r.cluster.Show(&view)
				r.after(within)
				began := time.Now()
				if found := n2.LossesOfStop(r.t.Context(), shopOnN1); len(found) > 0 || time.Since(began) >= certainAfter {
					r.t.Fatalf("a healthy group, after %v: %+v", time.Since(began), found)
				}
				n1.say(drift.Service, noLog)
				if found := n2.LossesOfStop(r.t.Context(), shopOnN1); len(found) != 1 || found[0].Node != "n1" || found[0].Group != "shop" {
					r.t.Fatalf("found %+v", found)
				}
				for range 60 { // the refusal sends the operator to clmgr check
					r.after(time.Second, "n1 start_loses_data")
				}
			})
		})
	}
}

func TestNodeThatIsToGetTheGroupComparesAtOnce(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
		both := map[string][]string{"n1": {"shop"}, "n2": {"shop"}}
		for _, c := range []struct {
			conf   string
			doubts int
		}{{durableRedis, 0}, {durableRedis + "appendfilename other.aof\n", 1}, {durableRedis, 0}} {
			n2.write(redisConf, c.conf)
			began := time.Now()
			if found := n1.LossesOfStop(r.t.Context(), both); len(found) != c.doubts || time.Since(began) >= time.Second ||
				c.doubts > 0 && found[0].Node != "n2" {
				r.t.Errorf("with %q, after %v: %+v", c.conf, time.Since(began), found)
			}
		}
	})
}

func TestNewDifferenceIsNamedBeforeAMove(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
		n2.write(redisConf, durableRedis+"loglevel debug\n")
		if found := n1.LookBefore(r.t.Context(), []concern.Step{{Group: "shop", From: "n1", To: "n2"}}); len(found) != 1 || found[0].Code != "config_differs" {
			r.t.Errorf("found %+v", found)
		}
	})
}

func TestLookBeforeStopSparesALogThatIsBeingReplaced(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
		n1.say(drift.Service, noLog)
		time.AfterFunc(certainAfter/2, func() { n1.say(drift.Service, "") })
		if found := n2.LossesOfStop(r.t.Context(), shopOnN1); len(found) > 0 {
			r.t.Errorf("found %+v", found)
		}
		r.quietFor(time.Minute)
	})
}

// The leader may be the node whose disk hangs.
func TestDiskThatHangsDelaysAStopOnlyBriefly(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
		hang := make(chan struct{})
		defer close(hang)
		r.change(func() { n1.hang = hang })
		for _, leader := range []*machine{n1, n2, n1} {
			began := time.Now()
			if found := leader.LossesOfStop(r.t.Context(), shopOnN1); len(found) > 0 || time.Since(began) > stopWaitsAtMost {
				r.t.Errorf("asked by %s, after %v: %+v", leader.name, time.Since(began), found)
			}
		}
	})
}

// One of many sessions had the deleted file open. The refusal sent the operator to clmgr check, which showed nothing.
func TestWarningOfLookBeforeStopOutlastsRounds(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
		r.change(func() { n1.unsampled = []drift.Deleted{{Path: "/data/main/older.aof"}} })
		r.quietFor(time.Minute)
		if found := n2.LossesOfStop(r.t.Context(), shopOnN1); len(found) != 1 {
			r.t.Fatalf("found %+v", found)
		}
		for range 60 {
			r.after(time.Second, "n1 start_loses_data")
		}
		r.change(func() { n1.unsampled = nil })
		r.after(within)
	})
}

// Both nodes got one change, and then the home node another. The fallback started the database without its data.
func TestTextThatNoStartHasTriedHoldsAFallback(t *testing.T) {
	for start, want := range map[time.Duration]string{0: "config_differs", -time.Hour: "config_differs", time.Hour: "not_reviewed"} {
		inRig(t, func(r *rig) {
			withRedis(r)
			r.nodes["n2"].write(redisConf, durableRedis+"maxclients 99\n")
			r.first = []string{"n2 not_reviewed"}
		}, func(r *rig, _, n2 *machine) {
			if start != 0 { // otherwise the node has failed before it could record one
				n2.acceptance.started("shop", lastRun{Generation: 1, At: time.Now().Add(start)})
			}
			g := r.definition.Group("shop")
			g.Nodes, g.Fallback = []string{"n2", "n1"}, cluster.FallbackToHigherPriority
			r.show()
			r.after(within, "n2 "+want)
		})
	}
}
