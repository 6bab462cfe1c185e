package cluster

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file tests two nodes that lose each other, and nodes that lose their router. The ledger checks throughout that
// no group runs twice.

// withRouter runs a test of a cluster whose default gateway answers.
func withRouter(t *testing.T, o options, test func(r *rig)) {
	t.Helper()
	inBubbleWith(t, o, func(r *rig) { r.router = &router{} }, test)
}

// inEachRole runs a test of two nodes and one group four times, for each combination of the group's holder hosting the
// vote and leading.
func inEachRole(t *testing.T, o options, test func(r *rig, holder, standby string)) {
	t.Helper()
	o.nodes, o.groups = 2, []string{"g1 n1 n2"}
	for _, hosts := range []bool{true, false} {
		for _, leads := range []bool{true, false} {
			t.Run(fmt.Sprintf("hosts=%v,leads=%v", hosts, leads), func(t *testing.T) {
				withRouter(t, o, func(r *rig) {
					holder := r.arrange(hosts, leads)
					test(r, holder, r.others(holder)[0])
				})
			})
		}
	}
}

// arrange puts g1 on a node that hosts the vote or not, and leads or not. It returns that node.
func (r *rig) arrange(hosts, leads bool) string {
	r.t.Helper()
	r.await(time.Minute, "all vote", r.allVote)
	time.Sleep(2 * time.Second) // the vote then moves at a moment at which that used to start an election
	holder := r.awaitLeader(time.Minute)
	if !leads {
		holder = r.others(holder)[0]
	}
	if host := r.host(); (host == holder) != hosts {
		successor := r.others(host)[0]
		voters := r.machines[host].process().voters
		voters[len(voters)-1].HandOver(successor)
		r.await(time.Minute, successor+" hosts the vote", func() bool { return r.host() == successor && r.allVote() })
	}
	if r.holder("g1") != holder {
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: holder})
	}
	time.Sleep(10 * time.Second)
	r.settle(time.Minute)
	if (r.leader() == holder) != leads || (r.host() == holder) != hosts {
		r.fatal("%s holds g1, %s leads and %s hosts the vote", holder, r.leader(), r.host())
	}
	return holder
}

// silencePorts makes the switch ports of the machines drop everything, while their links stay up.
func (r *rig) silencePorts(names ...string) {
	r.router.ignore(names...)
	for _, n := range names {
		r.lan.Isolate(n)
	}
}

func (r *rig) repairPorts() {
	r.router.ignore()
	r.lan.Heal()
}

// costsNothing fails the test if the fault stops a group or resets a machine, immediately or soon afterwards.
func (r *rig) costsNothing(what string, trouble func()) {
	r.t.Helper()
	count := func() map[string]int {
		c := map[string]int{}
		for g := range r.groups {
			c["starts of "+g] = r.ledger.starts(g)
		}
		for _, n := range r.names {
			if r.machines[n].isOn() {
				c["boots of "+n] = r.machines[n].boots
			}
		}
		return c
	}
	before := count()
	r.watch.forget()
	trouble()
	time.Sleep(20 * time.Second)
	if after := count(); !maps.Equal(before, after) {
		r.fatal("%s: %v before, %v afterwards", what, before, after)
	}
	r.within(0, what)
	r.await(time.Minute, "all is as before "+what, func() bool { return r.allUp() && r.settled() && r.allVote() })
}

func (r *rig) nameProbeTarget() {
	r.t.Helper()
	reply, err := r.edit(func(d *cluster.Definition) { d.Networks[0].ProbeTargets = []string{routerAddress.String()} })
	if err != nil || reply.Refused != "" {
		r.fatal("set the probe target: %v %s", err, reply.Refused)
	}
	time.Sleep(5 * time.Second)
}

func TestTwoNodesSurviveCutWithinTolerance(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, _ string) {
		r.costsNothing("a cut of 5 s", func() {
			r.silencePorts(holder)
			time.Sleep(5 * time.Second)
			r.repairPorts()
		})
	})
}

func TestTwoNodesWithoutTargetSurviveCutWithinTolerance(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		r.costsNothing("a cut of 5 s", func() {
			r.lan.Cut("n1", "n2")
			time.Sleep(5 * time.Second)
			r.lan.Heal()
		})
	})
}

// The holder's port is the last to come back, as when a switch boots.
func TestTwoNodesSurviveBlackout(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, standby string) {
		r.costsNothing("a blackout of 60 s", func() {
			r.silencePorts(holder, standby)
			time.Sleep(time.Minute)
			r.router.ignore(holder)
			time.Sleep(4 * time.Second)
			r.repairPorts()
		})
	})
}

func TestTwoNodesWithGroupsOnBothSurviveBlackout(t *testing.T) {
	withRouter(t, options{nodes: 2}, func(r *rig) {
		time.Sleep(5 * time.Second)
		r.costsNothing("a blackout of 60 s", func() {
			r.silencePorts("n1", "n2")
			time.Sleep(time.Minute)
			r.repairPorts()
		})
	})
}

// The gateway decides only if it has answered before the cut, so the probes cannot wait for the volume's vote.
func TestGatewayDecidesAsSoonAsTheVolumeVotes(t *testing.T) {
	for _, holder := range []string{"n1", "n2"} { // one of them does not host the vote
		t.Run(holder, func(t *testing.T) {
			standby := map[string]string{"n1": "n2", "n2": "n1"}[holder]
			o := options{nodes: 2, groups: []string{"g1 " + holder + " " + standby}}
			inBubbleWith(t, o, func(r *rig) { r.router, r.unformatted = &router{}, true }, func(r *rig) {
				r.do(api.Request{Op: api.OpFormat, Repository: "repo"})
				r.await(time.Minute, "all vote", r.allVote)
				r.costsNothing("the standby's silent port", func() {
					r.silencePorts(standby)
					time.Sleep(30 * time.Second)
					r.repairPorts()
				})
			})
		})
	}
}

func TestTwoNodesStandbyWithSilentPort(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, standby string) {
		r.costsNothing("the standby's silent port", func() {
			r.silencePorts(standby)
			time.Sleep(150 * time.Second) // longer than any grace period
			if r.host() != holder || r.machines[holder].agent().Status().Cluster.Leader != holder {
				r.fatal("%s reaches the router, but does not host the vote and lead", holder)
			}
			r.repairPorts()
		})
	})
}

func TestTwoNodesHolderWithSilentPort(t *testing.T) {
	inEachRole(t, options{}, func(r *rig, holder, standby string) {
		began := time.Now()
		r.silencePorts(holder)
		r.await(8500*time.Millisecond, standby+" serves", func() bool { return r.holder("g1") == standby })
		r.t.Logf("served after %v", time.Since(began))
		time.Sleep(20 * time.Second)
		if m := r.machines[holder]; !m.isOn() {
			r.fatal("%s was reset: %s", holder, m.why)
		}
		r.repairPorts()
		r.recover(time.Minute)
	})
}

// Neither node reaches the gateway, but that is not a blackout, so the holder must not get the vote because of it.
func TestTwoNodesUnresponsiveGateway(t *testing.T) {
	inBubbleWith(t, options{nodes: 2, groups: []string{"g1 n1 n2"}}, func(r *rig) {
		r.router = &router{}
		r.router.ignore("n1", "n2")
	}, func(r *rig) {
		holder := r.arrange(false, true)
		r.lan.Isolate(holder)
		r.await(9*time.Second, "the host of the vote serves", func() bool { return r.holder("g1") == r.others(holder)[0] })
	})
}

// A node that keeps its groups through grants in the mailbox has a normal lease. When the volume is lost too, it
// releases them before the other node takes over. The ledger would detect it if such a grant were not counted.
func TestTwoNodesMailboxRenewalsStopWhenVolumeIsLost(t *testing.T) {
	withRouter(t, options{nodes: 2}, func(r *rig) {
		time.Sleep(5 * time.Second)
		host := r.host()
		other := r.others(host)[0]
		r.silencePorts("n1", "n2")
		time.Sleep(30 * time.Second)
		if r.holder("g1") != "n1" || r.holder("g2") != "n2" {
			r.fatal("a group has moved in the blackout")
		}
		remove := r.snag(&snag{node: other, op: "stop", delay: time.Minute}, 1)
		defer remove()
		r.machines[other].blind.Store(true)
		r.await(15*time.Second, host+" serves everything", func() bool { return r.holder("g1") == host && r.holder("g2") == host })
		if r.machines[other].isOn() {
			r.fatal("%s could not stop its group, and was not reset", other)
		}
	})
}

func TestTwoNodesTakeOverInTime(t *testing.T) {
	for fence, bound := range map[bool]time.Duration{false: 9500 * time.Millisecond, true: 1800 * time.Millisecond} {
		t.Run(fmt.Sprintf("fence=%v", fence), func(t *testing.T) {
			inEachRole(t, options{fence: fence}, func(r *rig, holder, standby string) {
				began := time.Now()
				r.machines[holder].crash()
				r.await(bound, standby+" serves", func() bool { return r.holder("g1") == standby })
				r.t.Logf("served after %v", time.Since(began))
			})
		})
	}
}

func TestGroupsLeaveNodeThatLostProbeTargets(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		withRouter(t, options{nodes: nodes}, func(r *rig) {
			r.costsNothing("the loss of a gateway that is no probe target", func() {
				r.router.ignore("n1")
				time.Sleep(30 * time.Second)
				r.router.ignore()
			})
			r.nameProbeTarget()
			r.costsNothing("a loss of 5 s", func() {
				r.router.ignore("n1")
				time.Sleep(5 * time.Second)
				r.router.ignore()
			})
			r.router.ignore("n1")
			r.await(9*time.Second, "g1 is on n2", func() bool { return r.holder("g1") == "n2" })

			// A node without its targets is better than no node.
			if nodes == 2 {
				r.machines["n2"].crash()
				r.await(20*time.Second, "n1 serves everything", r.settledBut("n2"))
			}
		})
	}
}

func TestRouterFaultsCauseNoOutage(t *testing.T) {
	withRouter(t, options{nodes: 2}, func(r *rig) {
		r.nameProbeTarget()
		r.costsNothing("a router that boots", func() {
			r.router.ignore("n1", "n2")
			time.Sleep(time.Minute)
			r.router.ignore("n1")
			time.Sleep(3 * time.Second)
			r.router.ignore()
		})
		for _, gap := range []time.Duration{500 * time.Millisecond, time.Second, 2 * time.Second, 3 * time.Second} {
			r.costsNothing(fmt.Sprintf("a router that answers once in %v", gap), func() {
				r.router.limit(gap)
				time.Sleep(time.Minute)
			})
		}
		r.router.limit(0)
		time.Sleep(5 * time.Second)
		before := r.router.questions()
		time.Sleep(time.Minute)
		if n := r.router.questions() - before; n > 62 {
			t.Errorf("two idle nodes asked the router %d times in a minute", n)
		}
	})
}

// The repository volume stalls for two minutes, alone or with the state disks. Its backup does not replace it.
func TestTwoNodesSurviveStalledVolume(t *testing.T) {
	for _, stores := range []bool{false, true} {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(func(s *cluster.Settings) { s.RepositoryLossTime = 0 })
			r.costsNothing("a stall of 120 s", func() {
				var resume []func()
				for _, n := range r.names {
					resume = append(resume, r.machines[n].disturb(&diskTrouble{what: "stalled", path: "/dev/repo", hang: make(chan struct{})}))
					if stores {
						resume = append(resume, r.machines[n].stallStore())
					}
				}
				time.Sleep(2 * time.Minute)
				for _, f := range resume {
					f()
				}
			})
			time.Sleep(2 * time.Minute)
			if v := r.status().Cluster.Repository; v.Name != "repo" || !v.Alive {
				t.Errorf("state disks too: %v; the volume in use is %+v", stores, v)
			}
		})
	}
}
