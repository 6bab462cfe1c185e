package cluster

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The test injects random schedules of faults. After every few faults everything heals, and the cluster must serve all
// groups again. The ledger checks throughout. The seeds are fixed; use -cluster.seed and -cluster.rounds to run others.
// Those of this file choose clusters that the storm does not have: other profiles, sizes and votes.
func TestRandomFaults(t *testing.T) {
	seeds := []uint64{1, 2, 4, 5, 6}
	if *seed != 0 {
		seeds = []uint64{*seed}
	}
	n := 24
	if *rounds != 0 {
		n = *rounds
	}
	for _, s := range seeds {
		o := options{seed: s, fence: s%3 == 0, snapshots: s%2 == 0, forgetful: s%4 < 2}
		switch s % 5 {
		case 1:
			o.profile = "fast"
		case 2:
			o.nodes = 5
			o.groups = []string{"g1 n1 n2 n3", "g2 n2 n3 n1", "g3 n4 n5 n3", "g4 n5 n1"}
		}
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, o, func(r *rig) { r.sufferRandomFaults(n) })
		})
	}
}

// sufferRandomFaults injects n faults, a few at a time, and lets the cluster recover in between.
func (r *rig) sufferRandomFaults(n int) {
	began, faults, longest := time.Now(), 0, time.Duration(0)
	for faults < n {
		for range 1 + r.random(4) {
			r.fault()
			faults++
			time.Sleep(time.Duration(r.random(4000)) * time.Millisecond)
			if r.random(2) == 0 {
				r.reconcile()
			}
		}
		healed := time.Now()
		r.recover(90 * time.Second)
		longest = max(longest, time.Since(healed))
	}
	r.t.Logf("seed %d: %d faults, %d resources taken, %v of fake time, longest recovery %v", r.options.seed, faults, r.ledger.takings,
		time.Since(began).Round(time.Second), longest)
}

func TestRandomFaultsWithWitness(t *testing.T) {
	shapes := []options{{nodes: 2}, {nodes: 2, fence: true, snapshots: true}, {nodes: 2, profile: "fast"}, {nodes: 2, volume: true}, {nodes: 3}, {nodes: 4}}
	seeds := []uint64{61, 62, 63, 64, 65}
	if testing.Short() {
		seeds = seeds[:1]
	}
	if *seed != 0 {
		seeds = []uint64{*seed}
	}
	for _, s := range seeds {
		o := shapes[s%uint64(len(shapes))]
		o.seed, o.witnesses = s, 1
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, o, func(r *rig) { r.sufferRandomFaults(cmp.Or(*rounds, 14)) })
		})
	}
}

// Random faults hit two and three nodes with a repository volume. A cut-off node may lose only the networks, and hand
// over through the mailbox. Or its agent, or the whole node, loses the volume too, or accesses to the volume take a
// second or never finish.
func TestRandomFaultsWithVolume(t *testing.T) {
	seeds := []uint64{11, 12, 13}
	if *seed != 0 {
		seeds = []uint64{*seed}
	}
	n := 16
	if *rounds != 0 {
		n = *rounds
	}
	for _, s := range seeds {
		o := options{seed: s, fence: s%4 == 0, volume: true, snapshots: s%4 > 1, forgetful: s%3 == 0, nodes: 2 + int(s%2)}
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, o, func(r *rig) {
				began, faults, longest := time.Now(), 0, time.Duration(0)
				for faults < n {
					for range 1 + r.random(3) {
						blind := r.machines[r.names[r.random(len(r.names))]]
						blind.blind.Store(r.random(3) == 0)
						better := func() {}
						if ill := r.machines[r.names[r.random(len(r.names))]]; r.random(3) == 0 {
							better = ill.disturb(diskTroubles()[r.random(4)])
						}
						r.fault()
						faults++
						time.Sleep(time.Duration(r.random(6000)) * time.Millisecond)
						if r.random(2) == 0 {
							r.reconcile()
						}
						blind.blind.Store(false)
						better()
					}
					healed := time.Now()
					r.recover(90 * time.Second)
					longest = max(longest, time.Since(healed))
				}
				t.Logf("seed %d: %d faults, %d resources taken, %v of fake time, longest recovery %v", s, faults, r.ledger.takings,
					time.Since(began).Round(time.Second), longest)
			})
		})
	}
}

// With one fault of any kind at a time, no group is down for longer than the bound (P4).
func TestSingleFaults(t *testing.T) {
	seeds := []uint64{41, 42}
	if *seed != 0 {
		seeds = []uint64{*seed}
	}
	for _, s := range seeds {
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, options{seed: s}, func(r *rig) {
				for range 12 {
					r.watch.forget()
					what := r.fault()
					time.Sleep(time.Duration(r.random(9000)) * time.Millisecond)
					r.recover(60 * time.Second)
					r.within(boundLease, what)
					r.spread()
				}
			})
		})
	}
}

// fault injects one fault into the cluster, and returns a description of it.
func (r *rig) fault() string {
	v := r.names[r.random(len(r.names))]
	o := r.others(v)[r.random(len(r.names)-1)]
	m := r.machines[v]
	ms := func(n int) time.Duration { return time.Duration(r.random(n)) * time.Millisecond }
	var what string
	switch r.random(13) {
	case 0:
		what = "crash " + v
		m.crash()
	case 1:
		what = "isolate " + v
		r.lan.Isolate(v)
	case 2:
		what = "cut " + v + " " + o
		r.lan.Cut(v, o)
	case 3:
		what = "cut " + v + " -> " + o
		r.lan.CutOneWay(v, o)
	case 4:
		what = "all that " + v + " sends is lost"
		for _, o := range r.others(v) {
			r.lan.CutOneWay(v, o)
		}
	case 5:
		what = "kill the agent of " + v
		m.kill9()
		time.Sleep(ms(1500))
		r.reconcile()
	case 6:
		what = "freeze " + v
		m.freeze(r.random(2) == 0)
		time.Sleep(ms(7000))
		m.thaw()
	case 7:
		g := r.options.groups[r.random(len(r.options.groups))][:2]
		what = "move " + g + " to " + v
		r.ledger.say("%s", what)
		_, _ = r.try(api.Request{Op: api.OpMove, Groups: []string{g}, Node: v})
	case 8:
		what = "the deadman of " + v + " is killed"
		m.replaceDeadman(ms(300))
	case 9:
		what = "flap " + v
		for range 1 + r.random(5) {
			r.lan.Isolate(v)
			time.Sleep(ms(1200))
			r.lan.Heal(v)
			time.Sleep(ms(1200))
		}
	case 10:
		what = "slow hands of " + v
		remove := r.snag(&snag{node: v, delay: ms(3000)}, 6)
		defer remove()
	case 11:
		what = "stop the services of " + v + " with move, and start them"
		r.ledger.say("%s", what)
		_, _ = r.try(api.Request{Op: api.OpStop, Nodes: []string{v}, Manage: api.ManageMove})
		time.Sleep(ms(1000))
		_, _ = r.try(api.Request{Op: api.OpStart, Nodes: []string{v}})
	case 12:
		what = "loss of packets and a slow network"
		r.lan.SetLoss(float64(r.random(30))/100, r.options.seed)
		r.lan.SetDelay(ms(30))
		time.Sleep(ms(8000))
		r.lan.SetLoss(0, 1)
		r.lan.SetDelay(200 * time.Microsecond)
	}
	r.ledger.say("fault: %s", what)
	return what
}
