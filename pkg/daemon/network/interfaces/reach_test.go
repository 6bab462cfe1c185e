package interfaces

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

func second(s float64) lease.Instant { return lease.Instant(s * float64(time.Second)) }

func TestTargetCountsOnlyIfItAnsweredJustBeforeOutage(t *testing.T) {
	for _, c := range []struct {
		name string
		r    probeHistory
		want Reach
	}{
		{"it never answered", probeHistory{misses: 50}, NoTargets},
		{"it fell silent long before", probeHistory{answered: second(60), misses: 20}, NoTargets},
		{"but it answers the other node", probeHistory{answered: second(60), misses: 20, lost: targetsSilent}, Missed},
		{"no probe since the cut", probeHistory{answered: second(99)}, Asking},
		{"one lost probe", probeHistory{answered: second(99), misses: 1}, Asking},
		{"silent since the cut", probeHistory{answered: second(99), misses: missLimit}, Missed},
		{"it answers", probeHistory{answered: second(104.9)}, Reached},
		{"it answers now and then", probeHistory{answered: second(103), misses: 4}, Reached},
		{"it fell silent later", probeHistory{answered: second(101), misses: 7}, Missed},
	} {
		if got := c.r.since(second(100), second(105)); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestNetworkIsLostOnlyWhileAnotherNodeIsBetterOff(t *testing.T) {
	good := finding{}
	unasked := finding{began: 2, outage: targetsSilent}
	behind := finding{began: 1, outage: targetsSilent, asked: true, elsewhere: true}
	forAll := finding{began: 3, outage: targetsSilent, asked: true}
	confirmed := finding{began: 4, outage: targetsSilent, asked: true, elsewhere: true, confirmed: true}
	silent := finding{began: 4, outage: allSilent, asked: true, elsewhere: true, confirmed: true}
	for _, c := range []struct {
		name   string
		rounds []finding
		lost   outage
		behind lease.Instant
	}{
		{"the patience runs", []finding{behind, unasked}, noOutage, 1},
		{"one answer ends it", []finding{behind, good}, noOutage, 0},
		{"the router is gone for all", []finding{behind, forAll}, noOutage, 0},
		{"the patience is over", []finding{behind, unasked, confirmed}, targetsSilent, 0},
		{"one answer does not bring it back", []finding{confirmed, good, unasked, good}, targetsSilent, 0},
		{"two do", []finding{confirmed, good, good}, noOutage, 0},
		{"the port is back, and the router gone for all", []finding{silent, forAll, forAll}, noOutage, 0},
		{"the port is back, and the router is not", []finding{silent, behind}, targetsSilent, 0},
	} {
		var r probeHistory
		for _, f := range c.rounds {
			r.record(f)
		}
		if r.lost != c.lost || r.behind != c.behind {
			t.Errorf("%s: lost %q, behind since %d; want %q and %d", c.name, r.lost, r.behind, c.lost, c.behind)
		}
	}
}

func TestProbeNeverUsesAddressHeldElsewhere(t *testing.T) {
	service, own, local := netip.MustParsePrefix("10.1.1.100/24"), netip.MustParsePrefix("10.1.1.1/24"), netip.MustParsePrefix("fe80::1/64")
	table := newNICTable("n1", 1)
	table.recordEvent(linux.LinkEvent{Interface: "eth0", Index: 2, Present: true, Addresses: []netip.Prefix{service, local, own}})
	n := &nicNetwork{address: own.Addr(), nics: []*nic{{name: "eth0"}, {name: "eth2"}}}
	moving := map[netip.Addr]bool{service.Addr(): true}
	if got := table.senders(n, n.nics[0], moving); !slices.Equal(got, []netip.Prefix{own, local}) {
		t.Errorf("an interface that works probes from %v", got)
	}
	n.nics[0].failed = "silent"
	if got := table.senders(n, n.nics[0], moving); !slices.Equal(got, []netip.Prefix{local}) {
		t.Errorf("an interface that has failed probes from %v", got)
	}
}
