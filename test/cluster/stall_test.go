package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// unharmed records what is running, and returns a check that nothing was disturbed: no start, boot, fence or daemon
// exit.
func (r *rig) unharmed() (check func()) {
	picture := func() string {
		s := fmt.Sprintf("%d shots, %d exits", r.shots.Load(), r.exits.Load())
		for _, g := range r.options.groups {
			g = strings.Fields(g)[0]
			s += fmt.Sprintf(", %s on %q after %d starts", g, r.holder(g), r.ledger.starts(g))
		}
		for _, n := range r.names {
			s += fmt.Sprintf(", %s on: %v, incarnation %d", n, r.machines[n].isOn(), r.incarnation(n))
		}
		return s
	}
	before := picture()
	return func() {
		r.t.Helper()
		if now := picture(); now != before {
			r.fatal("before: %s\nnow: %s", before, now)
		}
	}
}

// showsEverywhere fails unless each node shows a problem with that code.
func (r *rig) showsEverywhere(code string) {
	r.t.Helper()
	for _, n := range r.names {
		if got := r.machines[n].agent().Status().Problems; !slices.ContainsFunc(got, func(p api.Problem) bool { return p.Code == code }) {
			r.t.Errorf("%s does not show %s: %+v", n, code, got)
		}
	}
}

// refusesMove fails unless a move to the node is refused with a message that names that node's disk.
func (r *rig) refusesMove(to string) {
	r.t.Helper()
	group := map[bool]string{true: "g2", false: "g1"}[to == "n1"]
	_, err := r.try(api.Request{Op: api.OpMove, Groups: []string{group}, Node: to})
	if api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), "state/raft on "+to) {
		r.t.Errorf("a move to %s: %v", to, err)
	}
}

// explains fails unless the node's explanation of the group has that text.
func (r *rig) explains(node, group, text string) {
	r.t.Helper()
	got, err := ask(r.t.Context(), r.machines[node].agent(), api.CallExplain, operator, api.ExplainQuery{Group: group})
	if err != nil || !strings.Contains(fmt.Sprint(got), text) {
		r.t.Errorf("%s does not say %q of %s: %v, %v", node, text, group, got, err)
	}
}

// worksAgain fails unless a command succeeds and no node shows a stall any more.
func (r *rig) worksAgain() {
	r.t.Helper()
	r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
	r.await(30*time.Second, "g1 has moved", func() bool { return r.holder("g1") == "n2" && r.settled() })
	for _, n := range r.names {
		for _, p := range r.machines[n].agent().Status().Problems {
			if strings.HasSuffix(p.Code, "_stalled") {
				r.t.Errorf("%s still shows: %s", n, p.What)
			}
		}
	}
}

// stallVolume makes every access to the repository volume hang, if there is one.
func (r *rig) stallVolume() (resume func()) {
	var better []func()
	if r.disk != nil {
		for _, n := range r.names {
			better = append(better, r.machines[n].disturb(&diskTrouble{what: "hung", hang: make(chan struct{})}))
		}
	}
	return func() {
		for _, f := range better {
			f()
		}
		better = nil
	}
}

// All disks stall for two minutes, together or starting with the leader's, and recover one after another.
func TestAllDisksStall(t *testing.T) {
	for _, o := range []options{{nodes: 3, fence: true}, {nodes: 2}, {nodes: 3}, {nodes: 2, fence: true}, {nodes: 3, profile: "fast"}} {
		for _, gap := range []time.Duration{0, 10 * time.Second} {
			if testing.Short() && o.fence != (o.nodes == 3) {
				continue
			}
			t.Run(fmt.Sprintf("%d nodes, fence %v, %s gap %v", o.nodes, o.fence, o.profile, gap), func(t *testing.T) {
				inBubble(t, o, func(r *rig) {
					check, first := r.unharmed(), r.leader()
					resume := []func(){r.machines[first].stallStore()}
					defer func() {
						for _, f := range resume {
							f()
						}
					}()
					time.Sleep(gap)
					resume = append(resume, r.stallVolume())
					for _, n := range r.others(first) {
						resume = append(resume, r.machines[n].stallStore())
					}
					time.Sleep(2 * time.Minute)
					r.showsEverywhere("log_stalled")
					if says := r.machines[first].agent().Status().Cluster.Quorum.Sentence; strings.Contains(says, "one more failure") {
						r.fatal("nothing can be stored, but the leader says that %s", says)
					}
					r.refusesMove("n2")
					r.explains(first, "g1", "the cluster cannot decide anything now, because the disk with")
					for _, f := range slices.Backward(resume) {
						f()
						time.Sleep(gap / 2)
					}
					time.Sleep(20 * time.Second)
					check()
					r.worksAgain()
				})
			})
		}
	}
}

// The store of a node that holds a group stalls for a minute. The others keep making decisions, and all nodes show the
// stall.
func TestOneStoreStalls(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		for _, leads := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d nodes, it leads %v", nodes, leads), func(t *testing.T) {
				inBubble(t, options{nodes: nodes, fence: true}, func(r *rig) {
					check, victim := r.unharmed(), r.leader()
					if !leads {
						victim = r.others(victim)[0]
					}
					resume := r.machines[victim].stallStore()
					defer resume()
					over := time.After(time.Minute)
					time.Sleep(10 * time.Second)
					r.showsEverywhere("disk_stalled")
					r.refusesMove(victim)
					r.explains(r.others(victim)[0], map[bool]string{true: "g2", false: "g1"}[victim == "n1"], victim+" is not ready: the disk with")
					r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g2"}})
					r.do(api.Request{Op: api.OpResume, Groups: []string{"g2"}})
					<-over
					resume()
					time.Sleep(20 * time.Second)
					check()
					told := r.sentences(0, "state_disk_stalled")
					if len(told) != 1 || !regexp.MustCompile(victim+" did not answer for (5.s|1m0s)$").MatchString(told[0]) {
						t.Errorf("the history has %q", told)
					}
					r.worksAgain()
				})
			})
		}
	}
}

// A cut keeps the probes of a stalled node from the leader, which must not take that for a recovery.
func TestStallOutlastsACut(t *testing.T) {
	for cut := 6 * time.Second; cut < 7*time.Second; cut += 170 * time.Millisecond {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			host := r.host()
			victim, since := r.others(host)[0], r.eventsSeen()
			resume := r.machines[victim].stallStore()
			defer resume()
			r.await(20*time.Second, "the log knows the stall", func() bool { return len(r.sentences(since, "problem_found")) > 0 })
			r.lan.CutOneWay(host, victim)
			time.Sleep(cut)
			r.lan.Heal()
			time.Sleep(10 * time.Second)
			solved := func() bool {
				return slices.ContainsFunc(r.sentences(since, "problem_solved"), func(s string) bool { return strings.Contains(s, "the disk with") })
			}
			if solved() {
				r.fatal("after a cut of %v, the stall is called over", cut)
			}
			resume()
			r.await(5*time.Second, "the stall is called over", solved)
			r.recover(2 * time.Minute)
		})
	}
}

// A permanent stall of the store makes its daemon exit, and the node's group moves once its death is proven.
func TestPermanentStoreStallCausesFailover(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		inBubble(t, options{nodes: nodes}, func(r *rig) {
			resume := r.machines["n1"].stallStore()
			defer resume()
			r.await(90*time.Second, "g1 runs on n2", func() bool { return r.holder("g1") == "n2" })
			if r.exits.Load() == 0 || r.machines["n1"].isOn() {
				t.Errorf("%d daemons have ended; n1 is on: %v", r.exits.Load(), r.machines["n1"].isOn())
			}
			resume()
			r.recover(2 * time.Minute)
		})
	}
}

// A leader that is cut off while its store stalls never learns that it is deposed. It must not grant to itself.
func TestStalledIsolatedLeaderLosesLease(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		old := r.leader()
		group := "g" + old[1:]
		resume := r.machines[old].stallStore()
		defer resume()
		time.Sleep(1200 * time.Millisecond) // raft is blocked in a write, and has not handed over yet
		r.lan.Isolate(old)
		r.await(time.Minute, group+" runs elsewhere", func() bool { h := r.holder(group); return h != "" && h != old })
		resume()
		r.recover(2 * time.Minute)
	})
}
