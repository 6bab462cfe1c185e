package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A firewall that has forgotten our ports lets old connections live, so the cut begins with the daemon's restart.
func (r *rig) restartCutOff(node string) {
	r.machines[node].kill9()
	r.lan.Isolate(node)
	time.Sleep(2 * time.Second) // the lease runs meanwhile
	r.machines[node].startAgent()
	time.Sleep(30 * time.Second)
	if m := r.machines[node]; !m.isOn() {
		r.fatal("%s was reset: %s", node, m.why)
	}
	if r.holder("g1") == "" {
		r.fatal("nobody serves g1")
	}
}

func TestRestartedDaemonWithoutLeaderReleasesInOrder(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		time.Sleep(5 * time.Second)
		r.restartCutOff(r.holder("g1"))
		r.recover(time.Minute)
	})
}

func TestTwoNodesRestartedDaemonWithoutNetworkIsNotReset(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, _ string) {
		r.restartCutOff(holder)
		r.recover(time.Minute)
	})
}

// Without its bookmark a daemon cannot know all that runs, so only the reset makes the takeover safe.
func TestRestartedDaemonWithOldStateDoesNotDisarm(t *testing.T) {
	inBubble(t, options{snapshots: true, forgetful: true}, func(r *rig) {
		time.Sleep(5 * time.Second)
		holder := r.holder("g1")
		r.machines[holder].kill9()
		r.lan.Isolate(holder)
		r.machines[holder].startAgent()
		r.ends(holder, r.params.Hard+time.Second)
		r.recover(time.Minute)
	})
}

func TestHolderThatCanOnlyCallOutObeysCommands(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, standby string) {
		check := r.unharmed()
		r.machines[holder].unreachable.Store(true)
		r.restartDaemon(holder)
		check()
		if err := r.ask(holder, api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: standby}); err != nil {
			r.fatal("move: %v", err)
		}
		r.await(15*time.Second, "the standby serves", func() bool { return r.holder("g1") == standby })
	})
}

func TestNoFallbackToNodeThatCanOnlyCallOut(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, standby string) {
		check := r.unharmed()
		r.machines[standby].unreachable.Store(true)
		r.restartDaemon(standby)
		r.showsEverywhere("node_shut_in")
		since := func() (at time.Time) {
			for _, p := range r.status().Problems {
				if p.Code == "node_shut_in" {
					at = *p.Since
				}
			}
			return at
		}
		first := since()
		r.mustRedefine(func(d *cluster.Definition) {
			d.Group("g1").Nodes, d.Group("g1").Fallback = []string{standby, holder}, cluster.FallbackToHigherPriority
		})
		r.do(api.Request{Op: api.OpUnsetPriority, Groups: []string{"g1"}})
		r.restartDaemon(holder)
		r.restartDaemon(standby)
		check()
		if now := since(); !now.Equal(first) {
			r.fatal("the problem of %v ended at a restart, and began again at %v", first, now)
		}
		r.machines[standby].unreachable.Store(false)
		r.restartDaemon(standby)
		r.await(15*time.Second, "g1 falls back", func() bool { return r.holder("g1") == standby })
	})
}

// The restart gives the lead and the disk's vote to a standby that cannot be called.
func TestHolderRestartsBesideStandbyThatCanOnlyCallOut(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, standby string) {
		check := r.unharmed()
		r.machines[standby].unreachable.Store(true)
		r.restartDaemon(standby)
		r.restartGracefully(holder)
		time.Sleep(20 * time.Second)
		r.restartDaemon(holder)
		check()
	})
}

func TestRestartDuringCutLeavesServiceWhereItIs(t *testing.T) {
	restart := func(r *rig) {
		holder := r.arrange(true, true)
		r.lan.Isolate(r.others(holder)[0])
		time.Sleep(20 * time.Second)
		starts := r.ledger.starts("g1")
		r.restartGracefully(holder)
		time.Sleep(30 * time.Second)
		r.restartDaemon(holder)
		if r.holder("g1") != holder || r.ledger.starts("g1") != starts {
			r.fatal("g1 did not stay on %s", holder)
		}
		r.recover(time.Minute)
	}
	inBubble(t, oneGroup, restart)
	withRouter(t, oneGroup, restart)
}

func TestGroupOfStoppedNodeWaitsForSilentStandby(t *testing.T) {
	for name, next := range map[string]func(r *rig, holder string){
		"the cut ends":    func(r *rig, _ string) { r.lan.Heal() },
		"the daemon ends": func(r *rig, holder string) { r.machines[holder].kill9() },
	} {
		withRouter(t, oneGroup, func(r *rig) {
			holder := r.arrange(true, true)
			standby := r.others(holder)[0]
			r.lan.Isolate(standby)
			time.Sleep(20 * time.Second)
			must(r.t, r.ask(holder, api.Request{Op: api.OpStop, Nodes: []string{holder}, Manage: api.ManageMove}))
			r.await(10*time.Second, "g1 stops", func() bool { return r.holder("g1") == "" })
			time.Sleep(3 * time.Second)
			next(r, holder)
			r.await(15*time.Second, name+", and the standby serves", func() bool { return r.holder("g1") == standby })
		})
	}
}

// The restart opens an era. The node that is cut off gives its account by mail, from a log that still gives it the group.
func TestGroupThatACutOffNodeHasReleasedStartsInANewEra(t *testing.T) {
	inBubble(t, options{nodes: 2, groups: []string{"g1 n1 n2"}}, func(r *rig) {
		if time.Sleep(5 * time.Second); r.host() == "n1" {
			r.moveVoter()
			r.moveAndWait("g1", "n1")
		}
		time.Sleep(10 * time.Second)
		r.lan.Isolate("n1")
		runsOn := func(node string) func() bool { return func() bool { return r.holder("g1") == node } }
		r.await(time.Minute, "n2 takes over", runsOn("n2"))
		time.Sleep(5 * time.Second)
		r.restartDaemon("n2")
		must(t, r.ask("n2", api.Request{Op: api.OpOffline, Groups: []string{"g1"}}))
		r.await(time.Minute, "g1 stops", runsOn(""))
		time.Sleep(time.Second)
		must(t, r.ask("n2", api.Request{Op: api.OpOnline, Groups: []string{"g1"}}))
		r.await(20*time.Second, "g1 starts again", runsOn("n2"))
		r.recover(time.Minute)
	})
}
