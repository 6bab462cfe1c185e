package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// slowDown sets the round trip between one node and the others, or between all nodes if none is named.
func (r *rig) slowDown(node string, roundTrip time.Duration) {
	if node != "" {
		r.lan.SetDistance(node, roundTrip/2)
		return
	}
	for _, n := range r.names {
		r.lan.SetDistance(n, roundTrip/4)
	}
}

func (r *rig) showsSlowPath() bool {
	return slices.ContainsFunc(r.status().Concerns, func(c api.Problem) bool { return c.Code == "path_slow" })
}

func TestLastingDelayIsSurvivedAndShown(t *testing.T) {
	for name, c := range map[string]struct {
		options
		tolerance, roundTrip time.Duration
	}{
		"watchdog only": {options{seed: 3401}, 0, 1500 * time.Millisecond},
		"fence device":  {options{seed: 3402, fence: true}, 0, 3 * time.Second},
		"witness, 30 s": {options{seed: 3403, nodes: 2, witnesses: 1}, 30 * time.Second, 6 * time.Second},
		"disk":          {options{seed: 3404, nodes: 2}, 0, 1500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, c.options, func(r *rig) {
				if c.tolerance != 0 {
					r.mustRedefine(func(d *cluster.Definition) { d.Settings.Tolerance = c.tolerance })
				}
				time.Sleep(5 * time.Second)
				check := r.untouched()
				for _, who := range []string{"all", "a follower", "the leader"} {
					node := map[string]string{"a follower": r.others(r.leader())[0], "the leader": r.leader()}[who]
					r.slowDown(node, c.roundTrip)
					time.Sleep(20*time.Second + 4*c.roundTrip)
					r.await(time.Minute, "the slow path of "+who+" is shown", r.showsSlowPath)
					r.slowDown(node, 0)
					check("a delay of " + who)
					r.await(time.Minute, "the warning ends", func() bool { return !r.showsSlowPath() })
				}
			})
		})
	}
}

// The survivors elect a leader and take over, although every round trip is longer than all of raft's own timeouts.
func TestLeaderCrashesDuringDelay(t *testing.T) {
	inBubble(t, options{seed: 3405, fence: true}, func(r *rig) {
		r.awaitByTime(39)
		victim := r.leader()
		r.slowDown("", 1200*time.Millisecond)
		time.Sleep(15 * time.Second)
		r.machines[victim].crash()
		r.await(3*time.Minute, "the groups are taken over", func() bool {
			return r.holder("g1") != "" && r.holder("g2") != "" && r.holder("g3") != ""
		})
		r.slowDown("", 0)
	})
}
