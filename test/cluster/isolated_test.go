package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The nodes lose each other while both see the volume. The losing node is isolated, not lost. It hands its groups over
// cleanly, under grants that come through the volume, and is neither reset nor declared dead, however long the cut
// lasts.
func TestTwoNodesIsolatedHandsOver(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		for i := range 2 {
			host := r.host()
			loser := r.names[0]
			if loser == host {
				loser = r.names[1]
			}
			boots := r.machines[loser].boots
			incarnation := r.incarnation(loser)
			r.lan.Cut("n1", "n2")
			r.await(20*time.Second, "the host of the voter serves everything", func() bool {
				return r.holder("g1") == host && r.holder("g2") == host
			})
			time.Sleep(15 * time.Second) // longer than any lease, so that a reset would have happened by now
			m := r.machines[loser]
			if !m.isOn() || m.boots != boots {
				t.Errorf("cut %d: %s was reset: %s", i, loser, m.why)
			}
			s := r.machines[host].agent().Status()
			if n := s.Node(loser); n == nil || n.State != api.NodeIsolated || n.Incarnation != incarnation {
				t.Errorf("cut %d: %s shows %s as %+v", i, host, loser, n)
			}
			list, err := r.machines[host].agent().Events(0, 1000)
			if err != nil || !slices.ContainsFunc(list.Events, func(e api.Event) bool {
				return strings.Contains(e.Sentence, "still holds, and "+host+" is ready") && strings.Contains(e.Sentence, "cut off")
			}) {
				t.Errorf("cut %d: no event says why %s has released its group: %v", i, loser, err)
			}
			r.lan.Heal()
			r.recover(time.Minute)
			r.await(30*time.Second, "all vote", r.allVote)
			if now := r.incarnation(loser); now != incarnation {
				t.Errorf("cut %d: %s has come back as incarnation %d, and was %d", i, loser, now, incarnation)
			}
		}
	})
}

// A group is assigned to a node after the cut, but before the cut is noticed, so the node's log never gets that entry.
// The node learns of the group from the grant on the volume and gives it back, whether or not it has another group.
func TestTwoNodesIsolatedReturnsGroupItNeverReceived(t *testing.T) {
	for _, idle := range []bool{false, true} {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			host := r.host()
			if r.awaitLeader(time.Minute) != host {
				r.fatal("the host of the voter, %s, does not lead", host)
			}
			loser := r.others(host)[0]
			r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: host})
			r.do(api.Request{Op: api.OpMove, Groups: []string{"g2"}, Node: map[bool]string{false: loser, true: host}[idle]})
			r.settle(time.Minute)
			since, boots := r.eventsSeen(), r.machines[loser].boots
			r.lan.Cut("n1", "n2")
			// Without force, the move would first wait for the target's answer, and the cut may be noticed meanwhile.
			if err := r.ask(host, api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: loser, Force: true}); err != nil {
				r.fatal("move: %v", err)
			}
			r.await(5*time.Second, "g1 is given to "+loser, func() bool {
				return slices.ContainsFunc(r.sentences(since, "rg_move_acquire"), func(s string) bool { return strings.Contains(s, "g1 on "+loser) })
			})
			r.await(20*time.Second, "the host of the voter serves everything", func() bool {
				return r.holder("g1") == host && r.holder("g2") == host
			})
			r.lan.Heal()
			r.recover(time.Minute)
			if m := r.machines[loser]; m.boots != boots || r.holder("g1") != host {
				t.Errorf("idle %v: after the heal g1 is on %s; %s was reset %d times", idle, r.holder("g1"), loser, m.boots-boots)
			}
		})
	}
}

// The log gives a group to a node in the moment of its boot. Cut off before it has caught up, the node takes grants
// by mail, and cannot return the group.
func TestTwoNodesIsolatedBeforeItHasCaughtUp(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		host := r.host()
		loser := r.others(host)[0]
		group := "g" + loser[1:]
		if r.awaitLeader(time.Minute) != host || r.holder(group) != loser {
			r.fatal("%s must lead, and %s must hold %s", host, loser, group)
		}
		since := r.eventsSeen()
		r.machines[loser].crash()
		time.Sleep(time.Second)
		// Its check at the boot takes so long that it has applied the rest of the log.
		defer r.snag(&snag{node: loser, op: opMonitor, resource: group + "_app", delay: 2 * time.Second}, 1)()
		r.machines[loser].boot()
		time.Sleep(2 * time.Second)
		for end := time.Now().Add(10 * time.Second); len(r.sentences(since, "node_boot")) == 0 && time.Now().Before(end); {
			time.Sleep(50 * time.Microsecond) // less than a packet takes
		}
		r.lan.Cut("n1", "n2")
		r.await(time.Second, group+" is given to "+loser, func() bool {
			return slices.ContainsFunc(r.sentences(since, "rg_move_acquire"), func(s string) bool { return strings.Contains(s, group+" on "+loser) })
		})
		r.await(12*time.Second, group+" runs on "+host, func() bool { return r.holder(group) == host })
		r.lan.Heal()
		r.recover(time.Minute)
	})
}

// The cluster waits for a stop that takes longer than any lease. Grants continue through the volume, and no node is
// reset or fenced. The group starts elsewhere only after it was seen to be stopped (the ledger checks that), and not
// because a lease expired (attack B2).
func TestTwoNodesIsolatedStopsSlowly(t *testing.T) {
	for i, profile := range []string{"default", "default", "fast", "careful"} {
		fence := i > 0
		stop := map[string]time.Duration{"default": 12 * time.Second, "fast": 6 * time.Second, "careful": 30 * time.Second}[profile]
		inBubble(t, options{nodes: 2, fence: fence, profile: profile}, func(r *rig) {
			host := r.host()
			loser := map[string]string{"n1": "n2", "n2": "n1"}[host]
			group := map[string]string{"n1": "g1", "n2": "g2"}[loser]
			boots, incarnation, began := r.machines[loser].boots, r.incarnation(loser), time.Now()
			remove := r.snag(&snag{node: loser, op: "stop", delay: stop}, 1)
			r.lan.Cut("n1", "n2")
			r.await(stop+20*time.Second, "the host of the voter serves everything", func() bool {
				return r.holder("g1") == host && r.holder("g2") == host
			})
			if took := time.Since(began); took < stop {
				t.Errorf("%s: group %s is on %s after %v, and its stop on %s takes %v", profile, group, host, took, loser, stop)
			}
			if m := r.machines[loser]; !m.isOn() || m.boots != boots || r.shots.Load() != 0 {
				t.Errorf("%s, fence %v: %s was reset (%s), %d shots", profile, fence, loser, m.why, r.shots.Load())
			}
			remove()
			r.lan.Heal()
			r.recover(time.Minute)
			if now := r.incarnation(loser); now != incarnation {
				t.Errorf("%s, fence %v: %s has come back as incarnation %d, and was %d", profile, fence, loser, now, incarnation)
			}
		})
	}
}

// Three nodes can have a volume too, although it has no vote. A node that is cut off from both others hands over
// through it, whether or not it was the leader.
func TestThreeNodesIsolatedHandsOver(t *testing.T) {
	inBubble(t, options{nodes: 3, volume: true, fence: true}, func(r *rig) {
		leader := r.leader()
		for _, loser := range []string{r.others(leader)[0], leader} {
			boots, incarnation := r.machines[loser].boots, r.incarnation(loser)
			remove := r.snag(&snag{node: loser, op: "stop", delay: 8 * time.Second}, 1)
			for _, o := range r.others(loser) {
				r.lan.Cut(loser, o)
			}
			r.await(40*time.Second, "the others serve everything", func() bool {
				for _, g := range []string{"g1", "g2", "g3"} {
					if h := r.holder(g); h == "" || h == loser {
						return false
					}
				}
				return true
			})
			if m := r.machines[loser]; !m.isOn() || m.boots != boots || r.shots.Load() != 0 {
				t.Errorf("%s was reset (%s), %d shots", loser, m.why, r.shots.Load())
			}
			remove()
			r.lan.Heal()
			r.recover(time.Minute)
			if now := r.incarnation(loser); now != incarnation {
				t.Errorf("%s has come back as incarnation %d, and was %d", loser, now, incarnation)
			}
		}
	})
}

// The leader's agent or its machine crashes while the other node hands over to it, and then comes back. Whichever node
// leads then, and whatever old mail is on the volume, no group has two owners (see the checkers) and everything is
// served again.
func TestTwoNodesLeaderDiesDuringIsolatedHandover(t *testing.T) {
	for _, crash := range []bool{false, true} {
		for _, after := range []time.Duration{500 * time.Millisecond, 2 * time.Second, 4 * time.Second, 8 * time.Second} {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				host := r.host()
				loser := map[string]string{"n1": "n2", "n2": "n1"}[host]
				remove := r.snag(&snag{node: loser, op: "stop", delay: 6 * time.Second}, 1)
				r.lan.Cut("n1", "n2")
				time.Sleep(after)
				if m := r.machines[host]; crash {
					m.crash()
					time.Sleep(3 * time.Second)
					m.boot()
				} else {
					m.kill9()
					time.Sleep(time.Second)
					m.startAgent()
				}
				time.Sleep(15 * time.Second)
				remove()
				r.lan.Heal()
				r.recover(time.Minute)
				r.await(30*time.Second, "all vote", r.allVote)
			})
		}
	}
}

// The cut-off node dies during the handover. Its heartbeat stops with it, and its lease or the fence device decides.
func TestTwoNodesIsolatedDies(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		host := r.host()
		loser := map[string]string{"n1": "n2", "n2": "n1"}[host]
		remove := r.snag(&snag{node: loser, op: "stop", delay: time.Minute}, 0)
		r.lan.Cut("n1", "n2")
		r.await(10*time.Second, host+" shows it isolated", func() bool {
			s := r.machines[host].agent().Status()
			n := s.Node(loser)
			return n != nil && n.State == api.NodeIsolated
		})
		time.Sleep(3 * time.Second)
		r.machines[loser].crash()
		remove()
		r.await(20*time.Second, "the host of the voter serves everything", func() bool {
			return r.holder("g1") == host && r.holder("g2") == host
		})
		r.lan.Heal()
		r.machines[loser].boot()
		r.recover(time.Minute)
	})
}

// The operator wrongly confirms that the isolated node is down, while it is still stopping. The node learns this
// through the volume, where it reports what it holds, and resets at once, long before its lease would run out. (The
// starts on the other node are held up, because nothing can make the confirmation true in the meantime.) After the
// node's boot the message is still there, but refers to an earlier incarnation.
func TestTwoNodesPoison(t *testing.T) {
	inBubble(t, options{nodes: 2, profile: "careful"}, func(r *rig) {
		host := r.host()
		loser := map[string]string{"n1": "n2", "n2": "n1"}[host]
		stuck := r.snag(&snag{node: loser, op: "stop", delay: 10 * time.Minute}, 0)
		late := r.snag(&snag{node: host, op: "start", delay: 5 * time.Second}, 0)
		shows := func(state string) func() bool {
			return func() bool {
				s := r.machines[host].agent().Status()
				n := s.Node(loser)
				return n != nil && n.State == state
			}
		}
		r.lan.Cut("n1", "n2")
		r.await(20*time.Second, host+" shows it isolated", shows(api.NodeIsolated))
		time.Sleep(10 * time.Second)
		if !r.machines[loser].isOn() {
			r.fatal("%s was reset: %s", loser, r.machines[loser].why)
		}
		if reply, err := ask(context.Background(), r.machines[host].agent(), api.CallRequest, operator,
			api.Request{ID: "test-request-down", Op: api.OpConfirmDown, Node: loser}); err != nil || reply.Refused != "" {
			r.fatal("confirm: %v %s", err, reply.Refused)
		}
		r.await(4*time.Second, loser+" resets", func() bool { return !r.machines[loser].isOn() })
		stuck()
		late()
		r.lan.Heal()
		r.machines[loser].boot()
		r.recover(time.Minute)
		time.Sleep(10 * time.Second)
		if !r.machines[loser].isOn() {
			t.Errorf("%s was reset again, by a letter to the incarnation before: %s", loser, r.machines[loser].why)
		}
	})
}

// The cut-off node writes heartbeats but can neither read nor write mail, so it gets no grants and reports nothing. It
// releases its groups at L_soft and is not reset. Its heartbeat does not keep its groups from being served, because its
// lease is proven to be over after the grace period.
func TestTwoNodesIsolatedWithoutMail(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		host := r.host()
		loser := map[string]string{"n1": "n2", "n2": "n1"}[host]
		boots, began := r.machines[loser].boots, time.Now()
		r.machines[loser].mute.Store(true)
		r.lan.Cut("n1", "n2")
		r.await(20*time.Second, "the host of the voter serves everything", func() bool {
			return r.holder("g1") == host && r.holder("g2") == host
		})
		if took := time.Since(began); took < r.params.Soft {
			t.Errorf("without a report the groups were free after %v", took)
		}
		if m := r.machines[loser]; !m.isOn() || m.boots != boots {
			t.Errorf("%s was reset: %s", loser, m.why)
		}
		r.machines[loser].mute.Store(false)
		r.lan.Heal()
		r.recover(time.Minute)
	})
}

// The cut-off agent cannot reach the volume either, so it is lost and its lease runs out.
func TestTwoNodesCutOffFromPeerAndVolume(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		host := r.host()
		loser := r.names[0]
		if loser == host {
			loser = r.names[1]
		}
		r.machines[loser].blind.Store(true)
		r.lan.Cut("n1", "n2")
		r.await(20*time.Second, "the host of the voter serves everything", func() bool {
			return r.holder("g1") == host && r.holder("g2") == host
		})
		s := r.machines[host].agent().Status()
		if n := s.Node(loser); n == nil || n.State != api.NodeDead {
			t.Errorf("%s shows %s as %+v", host, loser, n)
		}
		r.machines[loser].blind.Store(false)
		r.lan.Heal()
		r.recover(time.Minute)
	})
}
