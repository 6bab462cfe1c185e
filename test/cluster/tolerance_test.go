package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// awaitByTime waits until the time after which silence frees the slowest node's groups is the given number of whole
// seconds.
func (r *rig) awaitByTime(seconds int) {
	r.t.Helper()
	r.await(30*time.Second, "the timings are in force", func() bool {
		p := r.status().Cluster.Patience
		return p != nil && int(p.ByTimeSeconds) == seconds
	})
}

// untouched returns a check that no machine has booted and no group has restarted since this call.
func (r *rig) untouched() (check func(after string)) {
	starts := func() (n int) {
		for _, g := range r.status().Groups {
			n += int(g.Generation)
		}
		return n
	}
	before := starts()
	return func(after string) {
		r.t.Helper()
		time.Sleep(10 * time.Second)
		for name, m := range r.machines {
			if !m.isOn() {
				r.fatal("%s has ended after %s", name, after)
			}
		}
		r.settle(time.Minute)
		if starts() != before {
			r.fatal("a group was started again after %s", after)
		}
	}
}

func TestTimingsChangeUnderRunningGroups(t *testing.T) {
	inBubble(t, options{seed: 3301, fence: true}, func(r *rig) {
		check := r.untouched()
		r.awaitByTime(39)
		for _, n := range r.names {
			r.lan.Isolate(n)
		}
		time.Sleep(30 * time.Second)
		for _, n := range r.names {
			r.lan.Heal(n)
		}
		check("30 s without any network")

		r.mustRedefine(func(d *cluster.Definition) { d.FenceDevices = nil })
		r.awaitByTime(8)
		r.mustRedefine(func(d *cluster.Definition) { d.Settings.Tolerance = 20 * time.Second })
		r.awaitByTime(23)
		r.mustRedefine(func(d *cluster.Definition) { d.Settings.Tolerance = 0 })
		r.awaitByTime(8)
		check("the changes")

		r.machines[r.holder("g1")].crash()
		r.await(8500*time.Millisecond, "g1 is taken over by the short lease", func() bool { return r.holder("g1") != "" })
	})
}

func TestFaultAsLongAsToleranceIsSurvived(t *testing.T) {
	inBubble(t, options{seed: 3302}, func(r *rig) {
		r.awaitByTime(8)
		check := r.untouched()
		for i := range 5 { // at each phase of the requests, for the leader and for a follower
			for _, v := range []string{r.leader(), r.others(r.leader())[0]} {
				time.Sleep(time.Duration(i) * 110 * time.Millisecond)
				r.lan.Isolate(v)
				time.Sleep(5 * time.Second)
				r.lan.Heal(v)
				check("a cut of " + v)
			}
		}
		r.machines[r.leader()].pause(5 * time.Second)
		check("a pause with its clocks")
	})
}

// standStill is like pause, but the machine's clocks and watchdog keep running.
func (m *machine) standStill(d time.Duration) {
	m.freeze(true)
	if m.r.disk != nil {
		defer m.disturb(&diskTrouble{what: "as far as the machine", hang: make(chan struct{})})()
	}
	time.Sleep(d)
	m.thaw()
}

func TestAnnouncedMigrationIsSurvived(t *testing.T) {
	for name, o := range map[string]options{"three nodes, fence device": {seed: 3303, fence: true}, "two nodes and a disk": {seed: 3304, nodes: 2}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, o, func(r *rig) {
				check := r.untouched()
				for _, clocksStand := range []bool{false, true} {
					v := r.leader()
					if repo := r.status().Cluster.Repository; repo != nil && clocksStand {
						v = repo.Host
					}
					r.do(api.Request{Op: api.OpStartMigration, Node: v})
					if m := r.machines[v]; clocksStand {
						m.pause(100 * time.Second)
					} else {
						m.standStill(100 * time.Second)
					}
					check("the pause of " + v)
					if reply := r.do(api.Request{Op: api.OpStopMigration, Node: v}); reply.Already || len(reply.Warnings) > 0 {
						t.Errorf("stop migration: %+v", reply)
					}
				}
			})
		})
	}
}

func (r *rig) showsMigration() bool {
	return slices.ContainsFunc(r.status().Concerns, func(c api.Problem) bool { return c.Code == "node_migrating" })
}

func TestLeaderEndsForgottenMigration(t *testing.T) {
	inBubble(t, options{seed: 3305, groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
		r.do(api.Request{Op: api.OpStartMigration, Node: "n1"})
		time.Sleep(9*time.Minute + 50*time.Second)
		r.machines["n1"].freeze(true)
		time.Sleep(30 * time.Second)
		if reply, err := r.try(api.Request{Op: api.OpStopMigration, Node: "n1"}); err != nil || reply.Refused == "" || !r.showsMigration() {
			t.Errorf("the migration of a silent node can end: %+v, %v", reply, err)
		}
		r.machines["n1"].thaw()
		r.await(30*time.Second, "the migration ends", func() bool { return !r.showsMigration() })
		r.awaitByTime(8)
	})
}

func TestMigrationIsRefusedIfWatchdogTimeoutIsTooShort(t *testing.T) {
	inBubble(t, options{seed: 3306}, func(r *rig) {
		check := r.untouched()
		r.machines["n1"].dead.Counts(func(asked time.Duration) time.Duration {
			if asked > 16*time.Second {
				return 0
			}
			return asked
		})
		reply, err := r.try(api.Request{Op: api.OpStartMigration, Node: "n1"})
		if err != nil || !strings.Contains(reply.Refused, "cannot count") {
			t.Errorf("start migration: %+v, %v", reply, err)
		}
		r.await(10*time.Second, "the announcement is taken back", func() bool { return !r.showsMigration() })
		r.awaitByTime(8)

		r.mustRedefine(func(d *cluster.Definition) { d.Settings.Tolerance = 30 * time.Second })
		r.await(time.Minute, "the short lease is shown", func() bool {
			return slices.ContainsFunc(r.status().Concerns, func(c api.Problem) bool { return strings.Contains(fmt.Sprint(c), "no further than 16s") })
		})
		check("the changes")
	})
}
