package loss

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/state"
)

const (
	two, three = 2, 3
	moves      = "n1:link_better n1:link_lossy"
)

func TestBadLinkOfHolderIsNamedAndLeft(t *testing.T) {
	for name, tc := range map[string]struct {
		layout
		before func(*world)
	}{
		"two nodes and a router":      {layout: layout{nodes: two}},
		"three nodes":                 {layout: layout{nodes: three, noRouter: true}},
		"pings alone":                 {layout: layout{nodes: two, noARP: true}},
		"a router that ignores pings": {layout{nodes: two}, func(w *world) { w.set("router", func(p *port) { p.pingLoss = 1 }) }},
		"a router with a ration":      {layout{nodes: three}, func(w *world) { w.set("router", func(p *port) { p.gap = time.Second }) }},
		"a service that was busy":     {layout{nodes: two}, func(w *world) { w.set("n1", func(p *port) { p.rate = 20e6 }) }},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(3) {
				inWorld(t, tc.layout, seed, func(w *world) {
					if tc.before != nil {
						tc.before(w)
						w.expect(time.Minute, "")
					}
					w.set("n1", func(p *port) { p.loss, p.rate = 0.3, p.rate/20 })
					if c := w.await("n1:link_lossy", 30*time.Second); !strings.HasPrefix(c.Command, "clmgr move resource_group db NODE=n") {
						t.Errorf("the advice is %+v", c)
					}
					w.await("n1:link_better", 15*time.Second)
					w.expect(time.Minute, moves)
				})
			}
		})
	}
}

func TestUpgradedClusterOnlyGetsAdvice(t *testing.T) {
	inWorld(t, layout{nodes: two, upgraded: true}, 1, func(w *world) {
		w.lose(0.3, "n1")
		w.expect(2*time.Minute, "n1:link_lossy")
		if c := w.raised()["n1:link_lossy"]; c.Command != "clmgr move resource_group db NODE=n2" || !strings.Contains(c.Advice, "BAD_LINK=move") {
			t.Errorf("the advice is %+v", c)
		}
		w.lose(0, "n1")
		w.during(30 * time.Second)
		w.expect(time.Minute, "")
	})
}

func TestBadStandbyIsOnlyNamed(t *testing.T) {
	for _, l := range []layout{{nodes: two}, {nodes: three, noRouter: true}} {
		inWorld(t, l, 1, func(w *world) {
			w.lose(0.3, "n2")
			if c := w.await("n2:link_lossy", 30*time.Second); c.Command != "netstat -i" {
				t.Errorf("the advice is %+v", c)
			}
			w.expect(5*time.Minute, "n2:link_lossy")
		})
	}
}

// A group that had left a bad link was restarted, because its leases still came from behind that link.
func TestLeadFollowsTheGroupsAwayFromBadLink(t *testing.T) {
	inWorld(t, layout{nodes: three}, 1, func(w *world) {
		yields := func(want string) {
			t.Helper()
			w.mu.Lock()
			defer w.mu.Unlock()
			if to := w.members.Member("n1").Shared.YieldsTo.Load(); w.handedTo != want || (to == nil) != (want == "") {
				t.Errorf("the lead went to %q, want %q", w.handedTo, want)
			}
			w.handedTo = ""
		}
		w.lose(0.3, "n1")
		w.await("n1:link_better", 40*time.Second)
		yields("")
		moved := *w.view
		moved.Groups = map[string]*state.Group{"db": {Instances: map[string]*state.Instance{"n2": {Held: true, State: state.Online, Incarnation: 1}}}}
		needed := moved // without n3, n2 would need n1's vote
		needed.Nodes = map[string]*state.Node{"n1": moved.Nodes["n1"], "n2": moved.Nodes["n2"], "n3": {Name: "n3"}}
		w.members.Show(&needed)
		w.during(3 * time.Second)
		yields("")
		w.members.Show(&moved)
		w.during(3 * time.Second)
		yields("n2")
		w.lose(0, "n1")
		w.await("n1:link_on_trial", time.Minute)
		w.mu.Lock()
		w.handedTo = ""
		w.mu.Unlock()
		w.during(time.Minute)
		yields("")
	})
}

func TestOnlyBearableLossCallsForDatagrams(t *testing.T) {
	for share, want := range map[float64]bool{0: false, 0.15: true, 0.3: true, 0.6: false, 0.7: false, 0.8: false, 1: false} {
		inWorld(t, layout{nodes: two}, 1, func(w *world) {
			w.lose(share, "n1")
			w.during(10 * time.Second)
			for _, watch := range w.watches {
				seconds := 0
				for range 300 {
					if w.during(time.Second); watch.Lossy() {
						seconds++
					}
				}
				if want && seconds < 270 || !want && seconds > 45 {
					t.Errorf("with a loss of %v, %s sends datagrams in %d of 300 s", share, watch.Name(), seconds)
				}
			}
		})
	}
}

// Only one probe in six is answered, so the time varies widely. A seed does not fix it, because the probes draw their
// lots in any order.
func TestVeryBadLinkIsMostlyNamedSoon(t *testing.T) {
	const runs, mostLate = 60, 10
	late := 0
	for seed := range uint64(runs) {
		inWorld(t, layout{nodes: two}, seed, func(w *world) {
			if w.lose(0.6, "n1"); !strings.Contains(w.during(30*time.Second), "n1:link_lossy") {
				late++
			}
		})
	}
	if t.Logf("%d of %d links were not named in 30 s", late, runs); late > mostLate {
		t.Fail()
	}
}

func TestOwnDatagramsDoNotFillTheLink(t *testing.T) {
	inWorld(t, layout{nodes: three}, 1, func(w *world) {
		w.set("n1", func(p *port) { p.loss, p.rate, p.ours = 0.3, 3*leastFull, true })
		w.await("n1:link_lossy", 20*time.Second)
	})
}

func TestNobodyIsBlamedWithoutProof(t *testing.T) {
	all := func(share float64) func(*world) { return func(w *world) { w.lose(share, w.names...) } }
	for name, tc := range map[string]struct {
		layout
		fault func(*world)
		lasts time.Duration
	}{
		"1 % on the holder": {layout{nodes: two}, func(w *world) { w.lose(0.01, "n1") }, time.Hour},
		"1 % on all":        {layout{nodes: three}, all(0.01), 10 * time.Minute},
		"4 % on all":        {layout{nodes: two}, all(0.04), 10 * time.Minute},
		"30 % on all":       {layout{nodes: two}, all(0.3), 10 * time.Minute},
		"a bad router":      {layout{nodes: three}, func(w *world) { w.lose(0.3, "router"); all(0.01)(w) }, 10 * time.Minute},
		"no third party":    {layout{nodes: two, noRouter: true}, func(w *world) { w.lose(0.3, "n1") }, 10 * time.Minute},
		"an older standby":  {layout{nodes: two, older: "n2"}, func(w *world) { w.lose(0.3, "n1") }, 5 * time.Minute},
		"a ration on the router": {layout{nodes: two}, func(w *world) {
			w.set("router", func(p *port) { p.gap = time.Second })
			w.lose(0.01, "n1")
		}, 10 * time.Minute},
		"a ration on the router, and a bad standby": {layout{nodes: two}, func(w *world) {
			w.set("router", func(p *port) { p.gap = time.Second })
			w.lose(0.3, "n2")
		}, 10 * time.Minute},
		"a firewall that rations pings": {layout{nodes: three}, func(w *world) {
			w.set("n1", func(p *port) { p.pingLoss, p.loss = 0.5, 0.01 })
		}, 10 * time.Minute},
		"a long queue": {layout{nodes: three}, func(w *world) {
			w.set("n1", func(p *port) { p.delay, p.rate = 2*time.Second, 5e5 })
		}, 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, tc.layout, 1, func(w *world) {
				tc.fault(w)
				w.expect(tc.lasts, "")
			})
		})
	}
}

func TestHiccupsMoveNothing(t *testing.T) {
	inWorld(t, layout{nodes: three}, 1, func(w *world) {
		for _, seconds := range []time.Duration{1, 2, 4, 6, 30, 60} {
			w.lose(1, "n1")
			w.expect(seconds*time.Second, "")
			w.lose(0, "n1")
			w.expect(3*time.Second, "")
		}
		w.during(time.Minute)
		for range 10 {
			w.lose(0.3, "n1")
			seen := w.during(10 * time.Second)
			if w.lose(0, "n1"); strings.Contains(seen+w.during(30*time.Second), "link_better") {
				t.Error("ten seconds of loss let the group move")
			}
		}
	})
}

// The switch comes back port by port.
func TestSharedLossThatEndsUnevenlyMovesNothing(t *testing.T) {
	inWorld(t, layout{nodes: two}, 1, func(w *world) {
		w.lose(0.2, "n1", "n2")
		w.expect(time.Minute, "")
		w.lose(0, "n2")
		w.expect(20*time.Second, "")
	})
}

func TestRoundsOfAStarvedNodeDoNotCount(t *testing.T) {
	inWorld(t, layout{nodes: two}, 1, func(w *world) {
		w.lose(0.3, "n1")
		for range 400 {
			w.members.Clock.Skip(2 * time.Second)
			w.expect(300*time.Millisecond, "")
		}
	})
}

func TestFullLinkIsNotLeft(t *testing.T) {
	for name, tc := range map[string]struct {
		layout
		earlier float64
		delay   time.Duration
	}{
		"a policer":                     {layout: layout{nodes: two}},
		"a queue on a link that shrank": {layout{nodes: two}, 1e9, 40 * time.Millisecond},
		"unknown traffic":               {layout: layout{nodes: two, noCounters: true}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, tc.layout, 1, func(w *world) {
				w.set("n1", func(p *port) { p.rate = tc.earlier })
				w.expect(time.Minute, "")
				w.set("n1", func(p *port) { p.rate = 0 })
				w.expect(time.Minute, "")
				w.set("n1", func(p *port) { p.rate, p.loss, p.delay = 12e6, 0.3, tc.delay })
				w.expect(10*time.Minute, "n1:link_full")
			})
		})
	}
}

func TestEachRelapseDoublesTheTrial(t *testing.T) {
	inWorld(t, layout{nodes: two}, 1, func(w *world) {
		for _, length := range []time.Duration{10 * time.Minute, 20 * time.Minute} {
			w.lose(0.3, "n1")
			w.await("n1:link_better", 40*time.Second)
			w.lose(0, "n1")
			w.during(7 * time.Second)
			w.expect(time.Second, "n1:link_lossy")
			w.await("n1:link_on_trial", 30*time.Second)
			w.during(length - 5*time.Second)
			w.expect(time.Second, "n1:link_on_trial")
			w.during(10 * time.Second)
			w.expect(time.Second, "")
		}
	})
}

func TestAddressLeavesBadInterfaceAndGroupStays(t *testing.T) {
	inWorld(t, layout{nodes: two, second: true}, 1, func(w *world) {
		w.lose(0.3, "n1")
		w.await("avoided:eth0", 40*time.Second)
		w.expect(3*time.Minute, "avoided:eth0 n1:interface_lossy")
		w.lose(0.3, "eth1")
		w.await("n1:link_better", 2*time.Minute)
		w.lose(0, "n1", "eth1")
		w.during(2 * time.Minute)
		w.expect(time.Second, "n1:link_on_trial")
	})
	inWorld(t, layout{nodes: two, second: true, upgraded: true}, 1, func(w *world) {
		w.lose(0.3, "eth1")
		w.expect(3*time.Minute, "n1:interface_lossy")
	})
}

// The router's answers decide between two nodes that have lost each other, and it may ration them.
func TestQuietOrCutOffNodesLeaveTheRouterAlone(t *testing.T) {
	inWorld(t, layout{nodes: two}, 1, func(w *world) {
		count := func() (probes, asked int) {
			w.mu.Lock()
			defer w.mu.Unlock()
			probes, asked, w.probes, w.asked = w.probes, w.asked, 0, 0
			return probes, asked
		}
		count()
		w.during(time.Minute)
		if probes, asked := count(); probes > 2*60 || asked > 0 {
			t.Errorf("%d probes in a quiet minute, %d of them for the router", probes, asked)
		}
		w.lose(1, "n2")
		w.during(time.Minute)
		if _, asked := count(); asked > 0 {
			t.Errorf("%d probes for the router after a cut", asked)
		}
	})
}
