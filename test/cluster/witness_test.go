package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// witnessed is the cluster of n1 and n2 with the witness n3.
var witnessed = options{nodes: 2, witnesses: 1}

// awaitVoters waits until exactly these nodes vote, and the repository too if "repo" is listed last.
func (r *rig) awaitVoters(want ...string) {
	r.t.Helper()
	r.await(time.Minute, fmt.Sprint("the voters are ", want), func() bool {
		var got []string
		s := r.status()
		for _, n := range s.Nodes {
			if n.Voter {
				got = append(got, n.Name)
			}
		}
		if s.Cluster.Quorum.Voters > len(got) {
			got = append(got, "repo")
		}
		return r.leader() != "" && slices.Equal(got, want)
	})
}

// awaitAllOn waits until one node serves all groups.
func (r *rig) awaitAllOn(node string) {
	r.t.Helper()
	r.await(time.Minute, "all groups run on "+node, func() bool {
		for g := range r.groups {
			if r.holder(g) != node {
				return false
			}
		}
		return true
	})
}

// join gives the node a new token and uses it.
func (r *rig) join(node string) {
	r.t.Helper()
	r.rejoin(r.awaitLeader(time.Minute), node)
}

// partner returns the other one of n1 and n2.
func partner(node string) string { return map[string]string{"n1": "n2", "n2": "n1"}[node] }

func TestWitnessStaysAliveWithoutDeadman(t *testing.T) {
	for _, distance := range []time.Duration{0, 40 * time.Millisecond} {
		t.Run(fmt.Sprint("distance ", distance), func(t *testing.T) {
			inBubbleWith(t, witnessed, func(r *rig) { r.lan.SetDistance("n3", distance) }, func(r *rig) {
				since := r.eventsSeen()
				time.Sleep(time.Minute)
				if lost := r.sentences(since, state.EventNodeLost); len(lost) > 0 {
					r.fatal("%v", lost)
				}
				if h := r.machines["n3"].agent().Health(); !h.OK || len(h.Problems) > 0 {
					r.fatal("the witness reports %v", h.Problems)
				}
				r.awaitAllWell()
			})
		})
	}
}

func TestLossOfWitnessChangesNoGroup(t *testing.T) {
	o := witnessed
	o.fence = true
	inBubble(t, o, func(r *rig) {
		w, check, term := r.machines["n3"], r.untouched(), r.status().Cluster.Term
		for _, fault := range []func(){w.crash, w.kill9, func() { r.lan.Isolate("n3") }, func() { w.freeze(true) }} {
			for _, lasts := range []time.Duration{time.Second, 15 * time.Second} {
				fault()
				time.Sleep(lasts)
				r.recover(30 * time.Second)
			}
		}
		check("losses of the witness")
		r.within(0, "losses of the witness")
		if now := r.status().Cluster.Term; now != term || r.shots.Load() > 0 {
			r.fatal("the term was %d and is %d; %d shots", term, now, r.shots.Load())
		}
	})
}

// Whoever waits for "All is well" between two reboots must not get it while the witness's daemon is stopped.
func TestStoppedWitnessIsShownAsSoonAsCrashedOne(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		r.awaitAllWell()
		r.machines["n3"].kill9()
		time.Sleep(1500 * time.Millisecond)
		for _, node := range []string{"n1", "n2"} {
			if v := r.verdictOf(node); !slices.ContainsFunc(v.Problems, func(p api.Problem) bool { return p.Code == "witness_down" }) {
				r.fatal("%s says: %s", node, v.Headline)
			}
		}
	})
}

// A witness may share its machine with others, so it never needs a reboot.
func TestWitnessConfirmedDownComesBackWithoutReboot(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		r.lan.Isolate("n3")
		time.Sleep(2 * time.Second)
		r.do(api.Request{Op: api.OpConfirmDown, Node: "n3"})
		r.recover(30 * time.Second)
		if boots := r.machines["n3"].boots; boots != 1 {
			r.fatal("the witness has booted %d times", boots)
		}
	})
}

// expectBridge checks that every member names the cut pair once, and knows that the third one must not fail.
func (r *rig) expectBridge(cut [2]string) {
	r.t.Helper()
	third := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(n string) bool { return n == cut[0] || n == cut[1] })[0]
	for _, name := range []string{"n1", "n2", "n3"} {
		st := r.machines[name].agent().Status()
		var got []string
		for _, p := range st.Problems {
			if p.Code != "verification_failed" { // these machines have no interfaces to show
				got = append(got, p.What)
			}
		}
		want := []string{cut[0] + " has no direct connection to " + cut[1],
			"if " + third + " fails, the cluster stops, because the other votes reach each other only through it"}
		if st.Severity != api.SeverityWarning || st.Cluster.Quorum.Spare() != 0 || !slices.Equal(got, want) {
			r.fatal("%s says %s, %d spare votes: %q", name, st.Severity, st.Cluster.Quorum.Spare(), got)
		}
	}
}

func TestCutOfOneLinkBesideWitnessChangesNoGroup(t *testing.T) {
	cutEachLink(t, func(r *rig, a, b string) { r.lan.Cut(a, b) })
}

func TestRejectingFirewallOnOneLinkChangesNoGroup(t *testing.T) {
	cutEachLink(t, func(r *rig, a, b string) { r.lan.Reject(a, b) })
}

func cutEachLink(t *testing.T, cut func(r *rig, a, b string)) {
	inBubbleWith(t, witnessed, func(r *rig) { r.lan.SetDistance("n3", 10*time.Millisecond) }, func(r *rig) {
		for _, link := range [][2]string{{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}} {
			check, since := r.untouched(), r.eventsSeen()
			cut(r, link[0], link[1])
			time.Sleep(30 * time.Second)
			check(fmt.Sprint("the cut of ", link))
			if dead := r.sentences(since, state.EventNodeDead); len(dead) > 0 {
				r.fatal("%v", dead)
			}
			r.expectBridge(link)
			r.lan.Heal()
			r.await(5*time.Second, "the repair is noticed", func() bool { return new(r.status().Cluster.Quorum).Spare() == 1 })
		}
		r.within(0, "the cut of one link")
	})
}

// takeover returns the outage after a crash of the leader. With lagging, the leader's last entry has reached only n3.
func takeover(t *testing.T, o options, lagging bool) (outage time.Duration) {
	o.groups = []string{"g1 n1 n2"}
	inBubble(t, o, func(r *rig) {
		if r.leader() != "n1" {
			r.fatal("the founder does not lead")
		}
		time.Sleep(5*time.Second + time.Duration(r.random(1000))*time.Millisecond)
		if lagging {
			r.lan.CutOneWay("n1", "n2")
			_, err := ask(context.Background(), r.anyAgent(), api.CallNewToken, operator, api.NewToken{Node: "n2"})
			must(r.t, err)
		}
		began, term := time.Now(), r.status().Cluster.Term
		r.machines["n1"].crash()
		r.awaitAllOn("n2")
		outage = time.Since(began)
		if terms := r.status().Cluster.Term - term; lagging && terms < 2 {
			r.fatal("n2 has won without the witness's entry")
		}
	})
	return outage
}

func TestTakeoverWithWitnessIsAsQuickAsWithThreeNodes(t *testing.T) {
	for _, fence := range []bool{false, true} {
		for s := range uint64(2) {
			three := takeover(t, options{nodes: 3, fence: fence, seed: s + 1}, false)
			for _, lagging := range []bool{false, true} {
				// Raft's timers do not follow the seed, and any election may need a second round. So the median counts.
				var runs [3]time.Duration
				for i := range runs {
					runs[i] = takeover(t, options{nodes: 2, witnesses: 1, fence: fence, seed: s + 1}, lagging)
				}
				slices.Sort(runs[:])
				got := runs[1]
				t.Logf("fence %v, lagging %v: %v, with three nodes %v", fence, lagging, got, three)
				if got > three+500*time.Millisecond {
					t.Errorf("fence %v, lagging %v, seed %d: the takeover took %v, with three nodes %v", fence, lagging, s+1, got, three)
				}
			}
		}
	}
}

// The leader has been granting with the witness alone. Then it hangs with its groups, just as the other node returns. That
// node last confirmed a term long ago, and gets the log and the lead from the witness. It must count the old lease from
// the witness's last confirmation or, if the witness has forgotten that, from its start.
func TestLeaseOutlastsLeadOfWitness(t *testing.T) {
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprint("witness restarts ", restart), func(t *testing.T) {
			inBubble(t, witnessed, func(r *rig) {
				old := r.leader()
				next := partner(old)
				r.lan.Isolate(next)
				r.awaitAllOn(old)
				time.Sleep(20 * time.Second)
				r.reconcile()
				time.Sleep(20 * time.Second)

				r.lan.Heal(next)
				r.machines[old].freeze(true)
				hung := time.Now()
				if restart {
					r.machines["n3"].kill9()
					r.machines["n3"].startAgent()
				}
				r.await(5*time.Second, next+" leads", func() bool { return r.leader() == next })
				r.awaitAllOn(next)
				if took := time.Since(hung); took < r.expiry()-r.params.Renew {
					r.fatal("the groups were taken over after %v, but the lease lasts %v", took, r.expiry())
				}
			})
		})
	}
}

func TestOneNodeAndWitnessStartCold(t *testing.T) {
	for _, node := range []string{"n1", "n2"} {
		t.Run(node+" is left", func(t *testing.T) {
			inBubble(t, witnessed, func(r *rig) {
				other := partner(node)
				r.do(api.Request{Op: api.OpStop, Nodes: []string{other}, Manage: api.ManageMove})
				r.awaitAllOn(node)
				check := r.untouched()
				p := r.machines[other].process()
				p.cancel()
				<-p.done
				check("the end of the daemon of " + other)
				r.machines[other].crash()
				time.Sleep(20 * time.Second)
				r.machines[node].crash()
				r.machines["n3"].crash()

				// The node that was stopped first lacks entries that only the witness can give it.
				r.machines["n3"].boot()
				r.machines[other].boot()
				r.await(10*time.Second, other+" leads", func() bool { return r.leader() == other })
				r.await(10*time.Second, other+" is known", func() bool { return r.incarnation(other) > 1 })
				r.do(api.Request{Op: api.OpStart, Nodes: []string{other}})
				r.await(time.Minute, other+" runs its group", func() bool { return r.holder("g"+other[1:]) == other })
			})
		})
	}
}

func TestWipedWitnessJoinsAgain(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		check, w := r.untouched(), r.machines["n3"]
		w.kill9()
		w.release()
		time.Sleep(10 * time.Second)
		must(r.t, os.RemoveAll(filepath.Join(w.dir, "state")))
		r.join("n3")
		r.recover(time.Minute)
		r.await(time.Minute, "all vote", r.allVote)
		check("a new start of the witness")
		r.machines["n1"].crash()
		r.awaitAllOn("n2")
	})
}

func TestSecondWitnessReplacesTheFirst(t *testing.T) {
	inBubble(t, options{nodes: 2, witnesses: 2}, func(r *rig) {
		r.awaitVoters("n1", "n2", "n3")
		r.machines["n3"].crash()
		r.awaitVoters("n1", "n2", "n4")
		r.recover(time.Minute)

		r.mustRedefine(func(d *cluster.Definition) { d.Nodes = d.Nodes[:3] })
		r.awaitVoters("n1", "n2", "n3")
		_, err := r.machines["n4"].agent().Leave(context.Background(), operator)
		must(r.t, err)
		r.within(0, "changes of the witness")
	})
}

// Each node of a pair keeps its vote, so that either can start alone with the third.
func TestSparesDoNotTakeTheVoteOfAPair(t *testing.T) {
	for name, o := range map[string]options{"two witnesses": {nodes: 2, witnesses: 2}, "witness and repository": {nodes: 2, witnesses: 1, volume: true}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, o, func(r *rig) {
				r.await(time.Minute, "all vote", r.allVote)
				r.machines["n1"].crash()
				r.awaitAllOn("n2")
				time.Sleep(20 * time.Second)
				r.machines["n2"].crash()
				r.machines["n1"].boot()
				r.awaitAllOn("n1")
			})
		})
	}
}

func TestWitnessStandsInForTheRepository(t *testing.T) {
	inBubble(t, options{nodes: 2, witnesses: 1, volume: true}, func(r *rig) {
		r.awaitVoters("n1", "n2", "repo")
		r.lost.Store("/dev/repo", true)
		r.awaitVoters("n1", "n2", "n3")
		r.lost.Delete("/dev/repo")
		r.awaitVoters("n1", "n2", "repo")
		r.mustRedefine(func(d *cluster.Definition) { d.Repositories = nil })
		r.awaitVoters("n1", "n2", "n3")
		r.within(0, "changes of the third vote")
		r.machines["n1"].crash()
		r.awaitAllOn("n2")
	})
}

func TestWitnessLetsThreeNodesLoseTwoInTurn(t *testing.T) {
	inBubble(t, options{nodes: 3, witnesses: 1}, func(r *rig) {
		r.awaitVoters("n1", "n2", "n3")
		r.machines["n1"].crash()
		r.awaitVoters("n2", "n3", "n4")
		r.machines["n2"].crash()
		r.awaitAllOn("n3")
		r.recover(time.Minute)
		r.awaitVoters("n1", "n2", "n3")
	})
}

func TestKeysRotateWithWitness(t *testing.T) {
	for _, volume := range []bool{false, true} {
		t.Run(fmt.Sprint("volume ", volume), func(t *testing.T) {
			inBubble(t, options{nodes: 2, witnesses: 1, volume: volume}, func(r *rig) {
				time.Sleep(10 * time.Second)
				before := r.status()
				r.do(api.Request{Op: api.OpRotateCerts})
				r.do(api.Request{Op: api.OpRotateGossip})
				r.await(time.Minute, "certificates and gossip key are rotated", func() bool { return r.rotated(before) })
				r.do(api.Request{Op: api.OpRotateCA})
				r.await(3*time.Minute, "the CA is rotated", r.caRotated(before.Cluster.CA.Name))
				r.awaitAllWell()
				r.within(0, "rotation")
			})
		})
	}
}

func TestForcedConfigurationWithWitness(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		r.lan.Isolate("n3")
		r.machines["n2"].crash()
		r.letGo("n1")
		time.Sleep(10 * time.Second)
		r.refusesForce("n3", "is a witness", api.Recover{Dead: []string{"n1", "n2"}})
		r.mustForceOn("n1", api.Recover{Dead: []string{"n2", "n3"}})
		r.lan.Heal()
		r.rejoin("n1", "n3", "n2")
		r.recover(time.Minute)
		r.awaitVoters("n1", "n2", "n3")
		if boots := r.machines["n3"].boots; boots != 1 {
			r.fatal("the witness has booted %d times", boots)
		}
	})
}

func TestDaemonOfTheOtherKindDoesNotJoin(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		for node, want := range map[string]string{"n2": "runs as a witness", "n3": "does not run as one"} {
			m := r.machines[node]
			restart := func() {
				m.crash()
				m.witness = !m.witness
				must(r.t, os.RemoveAll(filepath.Join(m.dir, "state")))
				m.boot()
				time.Sleep(time.Second)
			}
			restart()
			token, err := ask(context.Background(), r.anyAgent(), api.CallNewToken, operator, api.NewToken{Node: node})
			must(r.t, err)
			if _, err = m.agent().Join(context.Background(), operator, api.Join{Token: token.Token}); err == nil || !strings.Contains(err.Error(), want) {
				r.fatal("%s joins as the other kind: %v", node, err)
			}
			restart()
			_, err = m.agent().Join(context.Background(), operator, api.Join{Token: token.Token})
			must(r.t, err)
			r.recover(time.Minute)
			r.await(time.Minute, "all vote", r.allVote)
		}
	})
}

func TestMemberDoesNotStartAsTheOtherKind(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		for _, node := range []string{"n2", "n3"} {
			m := r.machines[node]
			m.crash()
			o := (&process{m: m}).options()
			o.Node.Witness = !m.witness
			a, err := daemon.New(o)
			must(r.t, err)
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			if err = a.Run(ctx); !daemon.NeedsAdministrator(err) {
				r.t.Errorf("%s starts as the other kind: %v", node, err)
			}
			cancel()
			r.recover(time.Minute)
		}
	})
}

func TestWitnessWithStalledStoreCostsNoGroup(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		check := r.untouched()
		resume := r.machines["n3"].stallStore()
		r.restartGracefully(r.leader())
		time.Sleep(10 * time.Second)
		resume()
		check("a stall of the witness's store")
	})
}
