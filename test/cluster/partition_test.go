package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

// When one machine is silently cut off, its groups stop there before they start elsewhere, within the bound. The
// machine rejoins after the cut heals.
func TestSilentCut(t *testing.T) {
	for _, fence := range []bool{false, true} {
		t.Run(fmt.Sprintf("fence=%v", fence), func(t *testing.T) {
			inBubble(t, options{fence: fence, seed: 11}, func(r *rig) {
				bound := boundLease
				if fence {
					bound = boundHang
				}
				for i := range 6 {
					leader := i%2 == 0
					v := r.victim(leader)
					r.watch.forget()
					r.lan.Isolate(v)
					r.await(bound+5*time.Second, "the majority serves everything", r.settledBut(v))
					r.within(bound, "isolation of "+who(leader))
					r.await(bound, "the isolated machine holds nothing", func() bool { return len(r.ledger.holding(v)) == 0 })
					time.Sleep(time.Duration(r.random(5000)) * time.Millisecond)
					r.watch.forget()
					r.recover(40 * time.Second)
					r.within(0, "the heal")
					r.spread()
				}
			})
		})
	}
}

// A cut shorter than the detector's timeout moves nothing.
func TestShortCut(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		before := r.ledger.takings
		for i := range 6 {
			v := r.victim(i%2 == 0)
			r.lan.Isolate(v)
			time.Sleep(400 * time.Millisecond)
			r.lan.Heal()
			time.Sleep(3 * time.Second)
		}
		r.recover(20 * time.Second)
		if n := r.ledger.takings - before; n != 0 {
			t.Errorf("cuts of 0.4 s moved groups: %d resources were taken", n)
		}
	})
}

// One machine loses either its outgoing or its incoming messages, with all nodes or only with the leader.
func TestOneWayCuts(t *testing.T) {
	for _, c := range []struct {
		name string
		cut  func(r *rig, v, leader string)
	}{
		{"all it sends", func(r *rig, v, _ string) {
			for _, o := range r.others(v) {
				r.lan.CutOneWay(v, o)
			}
		}},
		{"all it should hear", func(r *rig, v, _ string) {
			for _, o := range r.others(v) {
				r.lan.CutOneWay(o, v)
			}
		}},
		{"from it to the leader", func(r *rig, v, leader string) { r.lan.CutOneWay(v, leader) }},
		{"from the leader to it", func(r *rig, v, leader string) { r.lan.CutOneWay(leader, v) }},
		{"it and the leader", func(r *rig, v, leader string) { r.lan.Cut(leader, v) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, options{seed: 17}, func(r *rig) {
				for i := range 3 {
					l := r.awaitLeader(5 * time.Second)
					v := r.others(l)[i%2]
					if i == 2 && c.name[:3] == "all" {
						v = l
					}
					c.cut(r, v, l)
					time.Sleep(time.Duration(2000+r.random(20000)) * time.Millisecond)
					r.recover(60 * time.Second)
					r.spread()
				}
			})
		})
	}
}

// All links are cut except those that form a chain. Whichever node leads, no group is held twice, and everything
// recovers after the heal.
func TestChainPartition(t *testing.T) {
	inBubble(t, options{nodes: 5, seed: 19}, func(r *rig) {
		for i := range r.names {
			for j := i + 2; j < len(r.names); j++ {
				r.lan.Cut(r.names[i], r.names[j])
			}
		}
		time.Sleep(30 * time.Second)
		r.recover(60 * time.Second)
	})
}

// A link that fails for ten seconds every ten seconds causes one move for the first failure, and no more (P11).
func TestFlapping(t *testing.T) {
	inBubble(t, options{seed: 23}, func(r *rig) {
		v := r.others(r.awaitLeader(5 * time.Second))[0]
		before := map[string]int{}
		for g := range r.groups {
			before[g] = r.ledger.starts(g)
		}
		for range 15 {
			r.lan.Isolate(v)
			time.Sleep(10 * time.Second)
			r.lan.Heal()
			for range 10 {
				time.Sleep(time.Second)
				r.reconcile()
			}
		}
		r.recover(60 * time.Second)
		for g := range r.groups {
			if n := r.ledger.starts(g) - before[g]; n > 1 {
				t.Errorf("%s was moved %d times for one failing link", g, n)
			}
		}
	})
}

// An agent is frozen briefly or for a long time, with or without its deadman. Nothing on its node outlives the lease,
// and none of its pending work is done afterwards.
func TestFreeze(t *testing.T) {
	for _, deadmanToo := range []bool{false, true} {
		t.Run(fmt.Sprintf("deadman=%v", deadmanToo), func(t *testing.T) {
			inBubble(t, options{seed: 29}, func(r *rig) {
				for i, d := range []time.Duration{300 * time.Millisecond, 3 * time.Second, 4 * time.Second, 15 * time.Second, 5 * time.Second} {
					v := r.victim(i%2 == 0)
					r.watch.forget()
					r.machines[v].freeze(deadmanToo)
					time.Sleep(d)
					r.machines[v].thaw()
					r.recover(40 * time.Second)
					r.within(boundLease, fmt.Sprintf("a freeze of %v", d))
					r.spread()
				}
			})
		})
	}
}

// The leader and one other machine cannot reach each other, while the third reaches both. The leader is healthy and
// keeps leading, and no group moves. Changes can be requested on the machine that cannot reach the leader.
func TestPartialCut(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprintf("nodes=%d", nodes), func(t *testing.T) {
			inBubble(t, options{nodes: nodes, seed: 37}, func(r *rig) {
				for _, v := range r.others(r.awaitLeader(5 * time.Second)) {
					l := r.awaitLeader(5 * time.Second)
					if v == l {
						continue
					}
					before := r.ledger.takings
					r.watch.forget()
					r.lan.Cut(l, v)
					for range 40 {
						time.Sleep(500 * time.Millisecond)
						if now := r.leader(); now != l {
							r.fatal("%s and %s were cut from each other: %q leads now, and not %s", l, v, now, l)
						}
					}
					if n := r.ledger.takings - before; n != 0 {
						r.fatal("%s and %s were cut from each other: %d resources were taken", l, v, n)
					}
					r.within(0, "a cut between two machines")
					for _, op := range []api.Op{api.OpSuspend, api.OpResume} {
						if err := r.ask(v, api.Request{Op: op, Groups: []string{"g1"}}); err != nil {
							r.fatal("%s asked on %s, which does not reach the leader: %v", op, v, err)
						}
					}
					r.recover(20 * time.Second)
					time.Sleep(10 * time.Second) // until the two talk directly again: one fault at a time
				}
			})
		})
	}
}

// Large messages to and from the leader, which serves a group, are dropped while small ones pass, as behind a port
// whose MTU is too small. Changes are requested on each machine. Whether or not they succeed, every group is served
// throughout, and some node can soon commit again.
func TestLargeMessagesAreDropped(t *testing.T) {
	for _, profile := range []string{"default", "fast"} {
		t.Run(profile, func(t *testing.T) {
			inBubble(t, options{profile: profile, seed: 41}, func(r *rig) {
				l := r.awaitLeader(5 * time.Second)
				before := r.ledger.takings
				r.watch.forget()
				r.lan.LoseLarge(l, 700)
				for i, n := range r.names {
					text := strings.ReplaceAll(r.definition(), "/opt/start", fmt.Sprintf("/opt/start%d", i))
					go func() { _ = r.define(n, text) }()
				}
				time.Sleep(5 * time.Second)
				r.await(5*time.Second, "somebody leads and commits", func() bool {
					a := r.anyAgent()
					return a != nil && r.leader() != "" && r.define(r.leader(), strings.ReplaceAll(r.definition(), "/opt/start", "/opt/later")) == nil
				})
				time.Sleep(30 * time.Second)
				r.within(0, "the loss of large messages at the leader")
				if n := r.ledger.takings - before; n != 0 {
					r.fatal("%d resources were taken", n)
				}
				r.recover(20 * time.Second)
				r.within(0, "the end of it")
			})
		})
	}
}

// define changes the definition through the given machine.
func (r *rig) define(name, text string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	a := r.machines[name].agent()
	if a == nil {
		return errEnded
	}
	d, err := ask(context.Background(), a, api.CallDefinition, operator, api.DefinitionQuery{})
	if err != nil {
		return err
	}
	_, err = ask(ctx, a, api.CallSetDefinition, operator, api.DefinitionChange{ID: client.NewID(), YAML: text, BaseVersion: d.Version})
	return err
}

// ask sends a command to the given machine.
func (r *rig) ask(name string, q api.Request) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	a := r.machines[name].agent()
	if a == nil {
		return errEnded
	}
	q.ID = fmt.Sprintf("test-request-%06d", requests.Add(1))
	reply, err := ask(ctx, a, api.CallRequest, operator, q)
	if err == nil && reply.Refused != "" {
		err = errors.New(reply.Refused)
	}
	return err
}
