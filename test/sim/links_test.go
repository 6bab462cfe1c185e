package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const (
	two, three = 2, 3
	moves      = "n1:link_better n1:link_lossy"
)

func TestBadLinkOfHolderIsNamedAndLeft(t *testing.T) {
	for name, tc := range map[string]struct {
		layout
		before func(*switchboard)
	}{
		"two nodes and a router":      {layout: layout{nodes: two}},
		"three nodes":                 {layout: layout{nodes: three, noRouter: true}},
		"twelve nodes":                {layout: layout{nodes: 12}},
		"two sites":                   {layout: layout{nodes: 4, north: 2}},
		"no ARP":                      {layout: layout{nodes: two, noARP: true}},
		"a router that ignores pings": {layout{nodes: two}, func(w *switchboard) { w.ports["router"].pingLoss = 1 }},
		"a router that rations pings": {layout{nodes: two}, func(w *switchboard) { w.ports["router"].pingGap = time.Second }},
		"a router with a ration":      {layout{nodes: three}, func(w *switchboard) { w.ports["router"].gap = time.Second }},
		"a service that was busy":     {layout{nodes: two}, func(w *switchboard) { w.ports["n1"].rate = 20e6 }},
		"no datagrams pass":           {layout{nodes: two}, func(w *switchboard) { w.ports["n1"].udpLoss = 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			onSwitch(t, tc.layout, 10, func(w *switchboard) {
				if tc.before != nil {
					tc.before(w)
					w.expect(time.Minute, "")
				}
				w.lose(0.3, "n1")
				w.ports["n1"].rate /= 20
				if c := w.await("n1:link_lossy", 30*time.Second); !strings.HasPrefix(c.Command, "clmgr move resource_group db NODE=n") {
					t.Errorf("the advice is %+v", c)
				}
				w.await("n1:link_better", 15*time.Second)
				w.expect(time.Minute, moves)
			})
		})
	}
}

func TestBadLinkIsLeftWhileTheMembersPortIsShut(t *testing.T) {
	onSwitch(t, layout{nodes: three}, 3, func(w *switchboard) {
		w.ports["n1"].shut = true
		w.lose(0.3, "n1")
		w.await("n1:link_better", 45*time.Second)
	})
}

func TestClusterThatWantsAdviceMovesNothing(t *testing.T) {
	onSwitch(t, layout{nodes: two, advises: true}, 3, func(w *switchboard) {
		w.lose(0.3, "n1")
		w.expect(2*time.Minute, "n1:link_lossy")
		if c := w.shown()["n1:link_lossy"]; c.Command != "clmgr move resource_group db NODE=n2" || !strings.Contains(c.Advice, "BAD_LINK=move") {
			t.Errorf("the advice is %+v", c)
		}
		w.lose(0, "n1")
		w.expect(30*time.Second, "n1:link_lossy")
		w.expect(time.Minute, "")
	})
}

func TestBadStandbyIsOnlyNamed(t *testing.T) {
	for _, l := range []layout{{nodes: two}, {nodes: three, noRouter: true}} {
		onSwitch(t, l, 3, func(w *switchboard) {
			w.lose(0.3, "n2")
			if c := w.await("n2:link_lossy", 30*time.Second); c.Command != "netstat -i" {
				t.Errorf("the advice is %+v", c)
			}
			w.expect(5*time.Minute, "n2:link_lossy")
		})
	}
}

// The primary was moved to the other site, and its clean cable was blamed.
func TestLossBetweenSitesIsNamedAsTheirs(t *testing.T) {
	for _, l := range []layout{{nodes: 4, north: 2}, {nodes: 4, north: 2, noRouter: true}, {nodes: 8, north: 4},
		{nodes: three, north: 1, third: true}, {nodes: 5, north: 2, third: true}} {
		for _, share := range []float64{0.1, 0.2, 0.4} {
			onSwitch(t, l, 3, func(w *switchboard) {
				w.lose(share, "trunk")
				w.expect(3*time.Minute, "path_lossy")
				if c := w.shown()["path_lossy"]; c.What != "the link between the sites north and south loses packets" {
					t.Errorf("%+v with a loss of %v: %+v", l, share, c)
				}
				w.lose(0, "trunk")
				w.during(20 * time.Second)
				w.expect(time.Minute, "")
			})
		}
	}
}

// Nothing tells its cable from the link of its site.
func TestNodeThatIsAloneInItsSiteIsNotBlamedAlone(t *testing.T) {
	onSwitch(t, layout{nodes: three, north: 2}, 3, func(w *switchboard) {
		w.lose(0.3, "trunk")
		if c := w.await("n3:link_lossy", 30*time.Second); !strings.Contains(c.Why, "the link between the sites") {
			t.Errorf("the cause is %q", c.Why)
		}
	})
}

// A link that is too bad must lose its lease, because that frees its groups sooner than an orderly move.
func TestOnlyBearableLossCallsForDatagrams(t *testing.T) {
	for share, want := range map[float64]bool{0: false, 0.15: true, 0.3: true, 0.4: true, 0.6: false, 0.7: false, 0.8: false, 1: false} {
		onSwitch(t, layout{nodes: two}, 5, func(w *switchboard) {
			w.lose(share, "n1")
			w.during(10 * time.Second)
			for i, s := range w.stations {
				seconds := 0
				for range 300 {
					if w.during(time.Second); s.table.Loses(w.stations[1-i].name, w.now) {
						seconds++
					}
				}
				if want && seconds < 270 || !want && seconds > 45 {
					t.Errorf("with a loss of %v, %s sends datagrams in %d of 300 s", share, s.name, seconds)
				}
			}
		})
	}
}

// A filter that dropped only TCP cost the holder its lease, while the status said that all was well.
func TestLossOfTCPAloneIsBridgedAndShown(t *testing.T) {
	onSwitch(t, layout{nodes: three}, 5, func(w *switchboard) {
		w.ports["n1"].tcpLoss = 0.64
		holder, seconds := &w.stations[0].table, 0
		for range 300 {
			if !holder.Loses("n2", w.now) {
				holder.Doubt("n2", w.now) // as an overdue lease request does
			} else {
				seconds++
			}
			if got := w.during(time.Second); got != "" && got != "path_lossy" {
				t.Fatalf("the status shows %q", got)
			}
		}
		if w.expect(time.Second, "path_lossy"); seconds < 285 {
			t.Errorf("datagrams are sent in %d of 300 s", seconds)
		}
	})
}

func TestBlameEndsWhenNoLinkIsCleanAnyMore(t *testing.T) {
	onSwitch(t, layout{nodes: three}, 5, func(w *switchboard) {
		w.lose(0.1, "n1")
		w.await("n1:link_lossy", time.Minute)
		w.lose(0.4, "n1")
		w.during(time.Minute)
		var percent int
		if _, err := fmt.Sscanf(w.shown()["n1:link_lossy"].Why, "about %d", &percent); err != nil || percent < 40 {
			t.Errorf("of 64 %%, %d are shown (%v)", percent, err)
		}
		w.lose(0.2, "n2", "n3")
		if w.during(30 * time.Second); strings.Contains(w.during(time.Minute), "link_lossy") {
			t.Error("a lossy link is still called clean")
		}
	})
}

func TestCutEndsTheDatagrams(t *testing.T) {
	onSwitch(t, layout{nodes: two}, 5, func(w *switchboard) {
		w.lose(0.3, "n1")
		w.during(20 * time.Second)
		w.lose(1, "n1")
		if w.during(3 * time.Second); w.stations[0].table.Loses("n2", w.now) {
			t.Error("a cut is taken for loss")
		}
	})
}

func TestRoundTripIsTrueWhateverIsLost(t *testing.T) {
	for _, delay := range []time.Duration{0, 60 * time.Millisecond, 700 * time.Millisecond, 3 * time.Second} {
		for _, share := range []float64{0, 0.3} {
			onSwitch(t, layout{nodes: three}, 3, func(w *switchboard) {
				w.ports["n1"].loss, w.ports["n1"].delay = share, delay
				w.during(15 * time.Second)
				for range 120 {
					w.during(time.Second)
					if took, known := w.stations[1].table.RoundTrip("n1", w.now); !known || took < delay || took > 2*delay {
						t.Fatalf("with a delay of %v and a loss of %v, the round trip is %v (known: %v)", delay, share, took, known)
					}
				}
			})
		}
	}
}

func TestVeryBadLinkIsNamedSoon(t *testing.T) {
	onSwitch(t, layout{nodes: two}, 60, func(w *switchboard) {
		w.lose(0.6, "n1")
		w.await("n1:link_lossy", 45*time.Second)
	})
}

func TestOwnDatagramsDoNotFillTheLink(t *testing.T) {
	onSwitch(t, layout{nodes: three}, 3, func(w *switchboard) {
		*w.ports["n1"] = port{loss: 0.3, rate: 375_000, ours: true}
		w.await("n1:link_lossy", 20*time.Second)
	})
}

func TestNobodyIsBlamedWithoutProof(t *testing.T) {
	all := func(share float64) func(*switchboard) { return func(w *switchboard) { w.loseAll(share) } }
	set := func(name string, p port) func(*switchboard) { return func(w *switchboard) { *w.ports[name] = p } }
	for name, tc := range map[string]struct {
		layout
		fault func(*switchboard)
		lasts time.Duration
		shown string
	}{
		"1 % on the holder": {layout{nodes: two}, set("n1", port{loss: 0.01}), time.Hour, ""},
		"1 % on all":        {layout{nodes: three}, all(0.01), 10 * time.Minute, ""},
		"4 % on all":        {layout{nodes: two}, all(0.04), 10 * time.Minute, "path_lossy"},
		"20 % on all":       {layout{nodes: three, noRouter: true}, all(0.2), 10 * time.Minute, "path_lossy"},
		"30 % on all":       {layout{nodes: two}, all(0.3), 10 * time.Minute, "path_lossy"},
		"a bad router":      {layout{nodes: three}, func(w *switchboard) { w.lose(0.3, "router"); w.loseAll(0.01) }, 10 * time.Minute, ""},
		"no third party":    {layout{nodes: two, noRouter: true}, set("n1", port{loss: 0.3}), 10 * time.Minute, "path_lossy"},
		"a mute standby":    {layout{nodes: two, mute: "n2"}, set("n1", port{loss: 0.3}), 5 * time.Minute, ""}, // it warns itself
		"a ration on the router": {layout{nodes: two}, func(w *switchboard) {
			w.ports["router"].gap = time.Second
			w.lose(0.01, "n1")
		}, 10 * time.Minute, ""},
		"a ration on the router, and a bad standby": {layout{nodes: two}, func(w *switchboard) {
			w.ports["router"].gap = time.Second
			w.lose(0.3, "n2")
		}, 10 * time.Minute, "path_lossy"},
		"a firewall that drops pings":       {layout{nodes: three}, set("n1", port{pingLoss: 1}), 20 * time.Minute, ""},
		"a firewall that rations pings":     {layout{nodes: three}, set("n1", port{pingLoss: 0.5, loss: 0.01}), 20 * time.Minute, ""},
		"the same, beside a mute daemon":    {layout{nodes: three, mute: "n2"}, set("n1", port{pingLoss: 0.5}), 10 * time.Minute, ""},
		"a firewall that rations datagrams": {layout{nodes: three, noRouter: true}, set("n1", port{udpLoss: 0.5}), 10 * time.Minute, ""},
		"a long queue":                      {layout{nodes: three}, set("n1", port{delay: 2 * time.Second, rate: 5e5}), 5 * time.Minute, "path_slow"},
		"a starved machine":                 {layout{nodes: three, noRouter: true}, set("n1", port{pause: 2 * time.Second}), 10 * time.Minute, ""},
	} {
		t.Run(name, func(t *testing.T) {
			onSwitch(t, tc.layout, 3, func(w *switchboard) {
				tc.fault(w)
				w.expect(tc.lasts, tc.shown)
			})
		})
	}
}

func TestHiccupsMoveNothing(t *testing.T) {
	onSwitch(t, layout{nodes: three}, 5, func(w *switchboard) {
		for _, seconds := range []time.Duration{1, 2, 4, 6, 30, 60} {
			w.lose(1, "n1")
			w.expect(seconds*time.Second, "", "no_direct_path") // no node is lost here
			w.lose(0, "n1")
			w.during(2 * time.Second)
			w.expect(time.Second, "")
		}
		w.expect(time.Minute, "")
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
	onSwitch(t, layout{nodes: two}, 10, func(w *switchboard) {
		w.loseAll(0.2)
		w.expect(time.Minute, "path_lossy")
		w.lose(0, "n2")
		w.expect(20*time.Second, "path_lossy")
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
			onSwitch(t, tc.layout, 3, func(w *switchboard) {
				p := w.ports["n1"]
				p.rate = tc.earlier
				w.expect(time.Minute, "")
				p.rate = 0
				w.expect(time.Minute, "")
				p.rate, p.loss, p.delay = 12e6, 0.3, tc.delay
				w.expect(10*time.Minute, "n1:link_full")
			})
		})
	}
}

func TestEachRelapseDoublesTheTrial(t *testing.T) {
	onSwitch(t, layout{nodes: two}, 3, func(w *switchboard) {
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
	onSwitch(t, layout{nodes: two, second: true}, 5, func(w *switchboard) {
		w.lose(0.3, "n1")
		w.await("avoided:eth0", 40*time.Second)
		w.expect(3*time.Minute, "avoided:eth0 n1:interface_lossy")
		w.lose(0.3, "eth1")
		w.await("n1:link_better", 2*time.Minute)
		w.lose(0, "n1", "eth1")
		w.during(2 * time.Minute)
		w.expect(time.Second, "n1:link_on_trial")
	})
	onSwitch(t, layout{nodes: two, second: true, advises: true}, 5, func(w *switchboard) {
		w.lose(0.3, "eth1")
		w.expect(3*time.Minute, "n1:interface_lossy")
	})
}

// A switch port with a small MTU, and a cable that lost every fifth packet each way, were not shown.
func TestLastingFaultOfAPathIsShownUntilItEnds(t *testing.T) {
	for _, c := range []struct {
		code  string
		fault port
		after time.Duration
	}{
		{"path_drops_large", port{largest: 1400}, 20 * time.Second},
		{"path_lossy", port{loss: 0.2}, 50 * time.Second},
		{"path_lossy", port{loss: 0.5}, 50 * time.Second},
		{"path_slow", port{delay: time.Second}, 20 * time.Second},
		{"no_direct_path", port{shut: true}, 20 * time.Second},
	} {
		for _, mute := range []string{"", "n2"} {
			if mute != "" && c.code == "path_lossy" { // that daemon warns itself
				continue
			}
			onSwitch(t, layout{nodes: two, noRouter: true, mute: mute}, 3, func(w *switchboard) {
				*w.ports["n2"] = c.fault
				w.during(c.after)
				for range 200 {
					if got := w.during(time.Second); !strings.Contains(got, c.code) || got != c.code && c.fault.loss < 0.4 {
						t.Fatalf("got %q, want %s", got, c.code)
					}
				}
				*w.ports["n2"] = port{}
				w.during(20 * time.Second)
				w.expect(time.Minute, "")
			})
		}
	}
}

func TestShortLossIsNoAlarm(t *testing.T) {
	onSwitch(t, layout{nodes: two, noRouter: true}, 5, func(w *switchboard) {
		w.lose(0.3, "n1")
		w.expect(20*time.Second, "")
		w.lose(0, "n1")
		w.expect(2*time.Minute, "")
	})
}

// The router's answers decide between two nodes that have lost each other, and it may ration them.
func TestQuietOrCutOffNodesLeaveTheRouterAlone(t *testing.T) {
	onSwitch(t, layout{nodes: two}, 3, func(w *switchboard) {
		w.probes, w.asked = 0, 0
		if w.during(time.Minute); w.probes > 2*60 || w.asked > 0 {
			t.Errorf("%d probes in a quiet minute, %d of them for the router", w.probes, w.asked)
		}
		w.lose(1, "n2")
		if w.during(time.Minute); w.asked > 0 {
			t.Errorf("%d probes for the router after a cut", w.asked)
		}
	})
}
