package prober

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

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
		p := New(membertest.New(t, "a").Member("a"), Needs{
			Echo: func(ctx context.Context, target netip.Addr, wait time.Duration) (bool, error) {
				return answer(ctx, slices.Contains(pings, target.String()), wait)
			},
			AskNeighbours: func(ctx context.Context, _ string, _ []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error) {
				return answer(ctx, slices.ContainsFunc(targets, func(a netip.Addr) bool { return slices.Contains(arp, a.String()) }), wait)
			}})
		p.SetSides(map[string]Side{"net1": {Senders: Senders{"eth0": {netip.MustParsePrefix("192.0.2.1/24")}}}})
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
			if err := p.Ping(t.Context(), c.targets, 2*time.Second); err != nil {
				got = err.Error()
			}
			if got != c.want || time.Since(began) > 2*time.Second {
				t.Errorf("%s: %q after %s of fake time, want %q", c.name, got, time.Since(began), c.want)
			}
		}
	})
}
