package nics

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

func onOneSubnet() View {
	return View{nics: map[string][]string{"net1": {"eth0"}}, senders: map[string][]netip.Prefix{"eth0": {netip.MustParsePrefix("192.0.2.1/24")}}}
}

func TestPingFallsBackOnARPOnlyForNeighbourThatIgnoresPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const router, second, far = "192.0.2.254", "192.0.2.253", "198.51.100.1"
		var pings, arp []string
		answer := func(ctx context.Context, yes bool, wait time.Duration) (bool, error) {
			if !yes {
				_ = sleep.For(ctx, wait)
			}
			return yes, nil
		}
		ni := New(membertest.New(t, "a").Member("a"), Needs{
			Echo: func(ctx context.Context, target netip.Addr, wait time.Duration) (bool, error) {
				return answer(ctx, slices.Contains(pings, target.String()), wait)
			},
			AskNeighbours: func(ctx context.Context, _ string, _ []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error) {
				return answer(ctx, slices.ContainsFunc(targets, func(a netip.Addr) bool { return slices.Contains(arp, a.String()) }), wait)
			}})
		ni.view = onOneSubnet()
		for _, c := range []struct {
			name                string
			targets, pings, arp []string
			want                string
		}{
			{"silent", []string{router, far}, nil, nil, "none of 192.0.2.254, 198.51.100.1 answers"},
			{"ignores pings", []string{router}, nil, []string{router}, ""},
			{"proxy ARP for a routed target", []string{far}, nil, []string{far}, "198.51.100.1 does not answer"},
			{"routed", []string{router, far}, []string{far}, nil, ""},
			{"answers only pings", []string{router}, []string{router}, nil, ""},
			{"has stopped answering pings", []string{router}, nil, []string{router}, "192.0.2.254 does not answer"},
			{"another still ignores them", []string{router, second}, nil, []string{second}, ""},
		} {
			pings, arp = c.pings, c.arp
			began, got := time.Now(), ""
			if err := ni.Ping(t.Context(), c.targets, 2*time.Second); err != nil {
				got = err.Error()
			}
			if got != c.want || time.Since(began) > 2*time.Second {
				t.Errorf("%s: %q after %s of fake time, want %q", c.name, got, time.Since(began), c.want)
			}
		}
	})
}

func TestWitnessCountsOnlyAsNeighbour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := membertest.New(t, "a", "b", "w"), membertest.Definition("a", "b", "w")
		d.Node("w").Witness = true
		ni, v := New(c.Member("a"), Needs{}), onOneSubnet()
		v.definition = d
		time.Sleep(time.Minute)
		ni.Heard("w", detector.GossipOn("net1"))
		if all := ni.neighbours(v, d.Network("net1"), ""); len(all) != 2 || !ni.hears(v, "net1", ni.Now()) {
			t.Errorf("a witness in the subnet does not count; the neighbours are %v", all)
		}
		d.Node("w").Addresses["net1"] = "198.51.100.3/24"
		if all := ni.neighbours(v, d.Network("net1"), ""); len(all) != 1 || ni.hears(v, "net1", ni.Now()) {
			t.Errorf("a routed witness counts; the neighbours are %v", all)
		}
		if othersLive(&state.State{Definition: d, Nodes: map[string]*state.Node{"a": {Incarnation: 1}, "w": {Incarnation: 2}}}, "a") {
			t.Error("the witness counts as a node that could take the groups")
		}
	})
}
