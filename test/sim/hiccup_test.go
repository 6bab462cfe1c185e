package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
)

// suspend stops a whole machine, as a hypervisor does. Its clock may stop too.
func (w *world) suspend(m *machine, d time.Duration) {
	if w.fr.IntN(2) == 0 {
		w.after(d, "clock goes on", func() { m.booted += d })
	}
	w.stop(d, m.kernel, m.agentP, m.deadmanProc())
}

// One transient fault at a time, no longer than the default settings tolerate, resets no machine and restarts no group.
func TestHiccupsAreTolerated(t *testing.T) {
	const tolerance = 5 * time.Second
	pause := func(w *world, n *node, d time.Duration) { w.suspend(n.m, d) }
	cut := func(w *world, n *node, d time.Duration) { w.sever([]*node{n}, w.others(n), true, d) }
	for _, c := range []struct {
		name    string
		define  func(*cluster.Definition)
		length  time.Duration
		trouble func(*world, *node, time.Duration)
	}{
		{"pause", unswitched, tolerance, pause},
		{"cut", unswitched, tolerance, cut},
		{"pause with switches", switched, tolerance, pause},
		{"cut with switches", switched, tolerance, cut},
		{"blackout, and one port is late", switched, 27 * time.Second, func(w *world, n *node, d time.Duration) {
			w.sever(w.nodes, w.nodes, true, d)
			cut(w, n, d+3*time.Second)
		}},
		{"full queue", unswitched, 20 * time.Second, func(w *world, n *node, d time.Duration) { fillQueues(w, []*node{n}, 1500*time.Millisecond, d) }},
		{"all queues full", unswitched, 20 * time.Second, func(w *world, _ *node, d time.Duration) { fillQueues(w, w.nodes, 700*time.Millisecond, d) }},
		{"all stores stall", unswitched, 2 * time.Minute, func(w *world, _ *node, d time.Duration) { stallAll(w, d) }},
		{"one store stalls", unswitched, time.Minute, func(_ *world, n *node, d time.Duration) { n.current().s.hang(d) }},
		{"migration", switched, 100 * time.Second, func(w *world, n *node, d time.Duration) {
			w.order(&state.Command{Migrate: &state.Migrate{Node: n.name}})
			w.runFor(3 * time.Second)
			n.migrated = n.m
			pause(w, n, d)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(max(2, *flagSteps/fullSteps*10)) {
				stats := NewStats()
				w := newWorld(Options{Seed: seed, Quiet: true, Bug: &Bug{Class: lease.Independent, Define: c.define}}, stats)
				w.runFor(15 * time.Second)
				victim, boots, starts := w.holderNode(), stats.Boots, stats.Starts
				if seed%2 == 0 {
					victim = w.leaderNode()
				}
				c.trouble(w, victim, c.length)
				w.runFor(c.length + 15*time.Second)
				if why := w.unsettled(); w.failed != nil || stats.Boots != boots || stats.Starts != starts || len(stats.Proofs) > 0 || why != "" {
					t.Fatalf("seed %d, node %s: %d boots, %d starts, proofs %v, %s %v\n%s", seed, victim.name, stats.Boots-boots, stats.Starts-starts,
						stats.Proofs, why, w.failed, strings.Join(w.trace.Lines(), "\n"))
				}
			}
		})
	}
}

// The survivors of one failure are admitted, so a takeover never waits for the marks of a new era.
func TestTakeoverOpensNoEra(t *testing.T) {
	for name, kind := range map[string]*Bug{
		"three nodes": {Nodes: 3, Define: roaming()},
		"witness":     {Nodes: 2, Define: roaming(draw.Witness)},
		"repository":  {Nodes: 2, Define: roaming()},
	} {
		kind.Class = lease.Independent
		for seed := range uint64(2) {
			stats := NewStats()
			w := newWorld(Options{Seed: seed, Quiet: true, Bug: kind}, stats)
			w.runFor(5 * time.Second)
			eras, leads := stats.Eras, stats.Leads
			for range 3 {
				l := w.leaderNode()
				l.offUntil = w.now + 5*time.Second
				crash(l)
				w.runFor(15 * time.Second)
			}
			if w.failed != nil || stats.Eras != eras || stats.Leads < leads+3 {
				t.Errorf("%s, seed %d: %d eras in %d terms, %v\n%s", name, seed, stats.Eras-eras, stats.Leads-leads, w.failed, strings.Join(w.trace.Lines(), "\n"))
			}
		}
	}
}
