package linux

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// sourceSeen connects to the peer's address and returns the source address that the peer sees, for both TCP and UDP.
func (p *peer) sourceSeen(t *testing.T, at string) string {
	t.Helper()
	var l net.Listener
	var u net.PacketConn
	p.in(t, func() (err error) {
		if l, err = net.Listen("tcp", net.JoinHostPort(at, "0")); err != nil {
			return err
		}
		u, err = net.ListenPacket("udp", net.JoinHostPort(at, "0"))
		return err
	})
	defer l.Close()
	defer u.Close()
	seen := make(chan string, 2)
	go func() {
		c, err := l.Accept()
		if err != nil {
			seen <- err.Error()
			return
		}
		defer c.Close()
		seen <- netip.MustParseAddrPort(c.RemoteAddr().String()).Addr().Unmap().String()
	}()
	go func() {
		_ = u.SetReadDeadline(time.Now().Add(20 * time.Second))
		_, from, err := u.ReadFrom(make([]byte, 8))
		if err != nil {
			seen <- err.Error()
			return
		}
		seen <- netip.MustParseAddrPort(from.String()).Addr().Unmap().String()
	}()
	c, err := net.DialTimeout("tcp", l.Addr().String(), 20*time.Second)
	if err != nil {
		_ = l.Close()
		t.Fatalf("connect to the peer at %s: %v", at, err)
	}
	defer c.Close()
	d, err := net.Dial("udp", u.LocalAddr().String())
	check(t, err)
	defer d.Close()
	_, err = d.Write([]byte("here"))
	check(t, err)
	one, two := <-seen, <-seen
	if one != two {
		t.Errorf("by TCP and by UDP the peer sees %s and %s", one, two)
	}
	return one
}

// sourced returns service addresses with a distribution preference, and with the candidate source addresses in order.
func sourced(w *network, preference string, hosts ...string) []executor.Resource {
	var all, services []executor.Resource
	var order []string
	for _, h := range hosts {
		r := service(w, h)
		r.IP.Interfaces, r.IP.Distribution = w.names, preference
		if strings.Contains(h, ":") {
			r.IP.Address, r.IP.NodeAddress = fmt.Sprintf("fd09:%d%s", w.n, h), fmt.Sprintf("fd09:%d::1/64", w.n)
		}
		order = append(order, r.IP.Address)
		all = append(all, r)
	}
	for _, r := range all {
		r.IP.Sources = order
		r.IP.Services = slices.DeleteFunc(slices.Clone(order), func(a string) bool { return a == r.IP.Address })
		services = append(services, r)
	}
	return services
}

func ok(t *testing.T, res executor.Result) {
	t.Helper()
	if res.Err != nil {
		t.Fatalf("%+v", res)
	}
}

// far gives the peer an address behind its first one, and this machine a route there.
func (p *peer) far(t *testing.T, w *network) string {
	t.Helper()
	addAddress(t, p.h, "br0", fmt.Sprintf("198.51.%d.7/32", w.n))
	near, err := netlink.LinkByName(w.names[0])
	check(t, err)
	check(t, netlink.RouteAdd(&netlink.Route{LinkIndex: near.Attrs().Index, Gw: net.ParseIP(w.ip("9")),
		Dst: &net.IPNet{IP: net.IPv4(198, 51, byte(w.n), 0).To4(), Mask: net.CIDRMask(24, 32)}}))
	return fmt.Sprintf("198.51.%d.7", w.n)
}

// Connections use the expected source address at the start, with one and two service addresses, after a swap, and after
// each is removed.
func TestSourceOfConnections(t *testing.T) {
	for _, family := range []string{"IPv4", "IPv6"} {
		t.Run(family, func(t *testing.T) {
			p, w := newPeer(t)
			own, near, first, second := w.ip("1"), w.ip("9"), "150", "151"
			targets := []string{near, p.far(t, w)}
			if family == "IPv6" {
				six := func(host string) string { return netip.MustParseAddr(fmt.Sprintf("fd09:%d::%s", w.n, host)).String() }
				own, targets, first, second = six("1"), []string{six("9")}, "::150", "::151"
			}
			before := routesOf(t)
			sees := func(when, want string) {
				t.Helper()
				for _, target := range targets {
					if got := p.sourceSeen(t, target); got != want {
						t.Errorf("%s: %s sees %s, wanted %s", when, target, got, want)
					}
				}
			}
			plain := sourced(w, "AC", first)[0]
			plain.IP.Sources = nil
			x := newIP(t)
			sees("before", own)
			ok(t, x.Start(t.Context(), plain))
			sees("with AC", own)
			ok(t, x.Stop(t.Context(), plain))

			rs := sourced(w, "CS", first, second)
			a, b := rs[0], rs[1]
			ok(t, x.Start(t.Context(), b))
			sees("with the second", b.IP.Address)
			res := x.Start(t.Context(), a)
			ok(t, res)
			if !strings.Contains(res.Detail, "come from "+a.IP.Address) {
				t.Error(res.Detail)
			}
			sees("with both", a.IP.Address)
			during := routesOf(t)
			check(t, KeepSources([]SourceNetwork{{Network: "net1", Interfaces: w.names, Sources: parseAll(a.IP.Sources)}}))
			if now := routesOf(t); !slices.Equal(now, during) {
				t.Errorf("a look changes what is right:\n%s\nthen\n%s", strings.Join(during, "\n"), strings.Join(now, "\n"))
			}

			// Both leave the first interface, whose routes are redirected. The node's own IPv6 address stays behind,
			// and is unusable.
			s := NewSteerer(nil)
			check(t, s.Steer(w.names, nil))
			link, err := p.h.LinkByName("p" + w.names[0])
			check(t, err)
			check(t, p.h.LinkSetDown(link))
			waitUntil(t, "the carrier is lost", func() bool { return !snapshot(t, w.names[0]).usable() })
			detour := []Detour{{From: w.names[0], To: w.names[1], Own: []netip.Addr{netip.MustParseAddr(w.ip("1"))}}}
			check(t, s.Steer(w.names, detour))
			for _, r := range rs {
				r.IP.Failed = w.names[:1]
				if m, err := x.Relocate(t.Context(), r); err != nil || m.To != w.names[1] {
					t.Fatalf("%+v, %v", m, err)
				}
			}
			check(t, s.Steer(w.names, detour)) // again; the twins are already in place
			waitUntil(t, "the peer is reached", func() bool { return p.answersTo(t, a.IP.Address) })
			sees("on the other interface", a.IP.Address)
			check(t, p.h.LinkSetUp(link))
			waitUntil(t, "the carrier is back", func() bool { return snapshot(t, w.names[0]).usable() })
			check(t, s.Steer(w.names, nil))
			check(t, KeepSources([]SourceNetwork{{Network: "net1", Interfaces: w.names, Sources: parseAll(a.IP.Sources)}}))
			waitUntil(t, "the peer is reached after the heal", func() bool { return p.answersTo(t, a.IP.Address) })
			sees("after the heal", a.IP.Address)

			ok(t, x.Stop(t.Context(), a))
			sees("when the first has left", b.IP.Address)
			ok(t, x.Stop(t.Context(), b))
			sees("when both have left", own)
			if now := routesOf(t); !slices.Equal(now, before) {
				t.Errorf("the routes were\n%s\nand are\n%s", strings.Join(before, "\n"), strings.Join(now, "\n"))
			}
		})
	}
}

// A process that dies leaves an address and its routes behind. Removing the address, or the next process, cleans them
// all up.
func TestSourceRoutesOfDeadProcessAreCleanedUp(t *testing.T) {
	p, w := newPeer(t)
	six := netip.MustParseAddr(fmt.Sprintf("fd09:%d::9", w.n)).String()
	before := routesOf(t)
	rs := sourced(w, "ACS", "150", "::150")
	for _, r := range rs {
		ok(t, newIP(t).Start(t.Context(), r)) // by an executor that is never used again
	}
	if got := p.sourceSeen(t, w.ip("9")); got != rs[0].IP.Address {
		t.Errorf("with it %s", got)
	}
	if got := p.sourceSeen(t, six); got != netip.MustParseAddr(rs[1].IP.Address).String() {
		t.Errorf("with it %s", got)
	}
	for _, r := range rs { // by hand
		a := netip.MustParseAddr(r.IP.Address)
		for _, i := range holders(must(interfaces()), a) {
			own, _ := i.carries(a)
			check(t, netlink.AddrDel(must(netlink.LinkByName(i.name)), &netlink.Addr{IPNet: ipNet(own.prefix)}))
		}
	}
	four := func(list []string) []string {
		return slices.DeleteFunc(slices.Clone(list), func(r string) bool { return strings.Contains(r, "fd09:") })
	}
	if now := routesOf(t); !slices.Equal(four(now), four(before)) {
		t.Errorf("without anybody's help the routes are\n%s\nand were\n%s", strings.Join(now, "\n"), strings.Join(before, "\n"))
	}
	if got := p.sourceSeen(t, six); got != netip.MustParseAddr(fmt.Sprintf("fd09:%d::1", w.n)).String() {
		t.Errorf("after it %s", got)
	}
	check(t, KeepSources(nil))
	if now := routesOf(t); !slices.Equal(now, before) {
		t.Errorf("the routes were\n%s\nand are\n%s", strings.Join(before, "\n"), strings.Join(now, "\n"))
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// With NOALI the node's own address stays the source, even if the service address has become the first in its subnet
// because an administrator removed and re-added the node's own. Without NOALI, the service address would then be the
// source.
func TestNOALIKeepsNodeAddressAsSource(t *testing.T) {
	for _, never := range []bool{false, true} {
		p, w := newPeer(t)
		x := newIP(t)
		r := sourced(w, "NOALI", "150")[0]
		r.IP.Sources, r.IP.NeverSource = nil, never
		if never {
			r.IP.Sources = []string{w.ip("1")}
		}
		check(t, netlink.LinkSetDown(must(netlink.LinkByName(w.names[1]))))
		before := routesOf(t)
		ok(t, x.Start(t.Context(), r))
		if now := routesOf(t); !slices.Equal(now, before) {
			t.Errorf("routes are changed without need: %v", now)
		}
		a := must(netlink.LinkByName(w.names[0]))
		own := &netlink.Addr{IPNet: ipNet(netip.MustParsePrefix(w.ip("1") + "/24"))}
		check(t, netlink.AddrAdd(a, &netlink.Addr{IPNet: ipNet(netip.MustParsePrefix(w.ip("3") + "/32"))}))
		remove1, _ := snapshot(t, w.names[0]).carries(netip.MustParseAddr(w.ip("1")))
		check(t, remove(snapshot(t, w.names[0]), remove1)) // the service address is promoted
		check(t, netlink.AddrAdd(a, own))
		if is, _ := snapshot(t, w.names[0]).carries(netip.MustParseAddr(r.IP.Address)); is.secondary {
			t.Fatal("the service address is not the first: this test shows nothing")
		}
		want := r.IP.Address
		if never {
			want = w.ip("1")
			check(t, KeepSources([]SourceNetwork{{Network: "net1", Interfaces: w.names, Sources: parseAll([]string{want}),
				Avoid: parseAll([]string{r.IP.Address})}}))
		}
		if got := p.sourceSeen(t, w.ip("9")); got != want {
			t.Errorf("never %v: the peer sees %s, wanted %s", never, got, want)
		}
		ok(t, x.Stop(t.Context(), r))
		check(t, KeepSources(nil))
		if now := routesOf(t); slices.ContainsFunc(now, func(s string) bool { return strings.HasSuffix(s, "proto 73") }) {
			t.Errorf("left behind: %v", now)
		}
	}
}

// Routes that belong to another network or have another explicit source keep their source, and no route changes its
// interface.
func TestSourcesStayOnTheirNetwork(t *testing.T) {
	a := &netInterface{index: 1, name: "a", addresses: []ifAddress{{prefix: netip.MustParsePrefix("10.1.0.1/24")}, {prefix: netip.MustParsePrefix("10.1.0.100/24"), secondary: true},
		{prefix: netip.MustParsePrefix("10.2.0.1/24")}}}
	b := &netInterface{index: 2, name: "b", addresses: []ifAddress{{prefix: netip.MustParsePrefix("10.1.0.2/24")}}}
	c := &netInterface{index: 3, name: "c", addresses: []ifAddress{{prefix: netip.MustParsePrefix("10.3.0.1/24")}}}
	nets := []SourceNetwork{{Network: "net1", Interfaces: []string{"a", "b"}, Sources: parseAll([]string{"10.1.0.100", "fd00::100"})}}
	route := func(text string) netlink.Route { // "DST dev N [src S] [via G] [proto P] [metric M]"
		f := strings.Fields(text)
		r := netlink.Route{Family: netlink.FAMILY_V4, Type: unix.RTN_UNICAST, Table: unix.RT_TABLE_MAIN, Protocol: unix.RTPROT_STATIC}
		if f[0] != "default" {
			r.Dst = ipNet(netip.MustParsePrefix(f[0]))
		}
		for i := 1; i < len(f); i += 2 {
			var n int
			_, _ = fmt.Sscan(f[i+1], &n)
			switch f[i] {
			case "dev":
				r.LinkIndex = n
			case "src":
				r.Src = netip.MustParseAddr(f[i+1]).AsSlice()
			case "via":
				r.Gw = netip.MustParseAddr(f[i+1]).AsSlice()
			case "proto":
				r.Protocol = netlink.RouteProtocol(n)
			case "metric":
				r.Priority = n
			}
		}
		return r
	}
	const (
		ours    = " src 10.1.0.100 proto 73"
		gateway = "default dev 1 via 10.1.0.254"
		host    = "192.0.2.7/32 dev 1 via 10.1.0.254"
		lower   = "0.0.0.0/1 dev 1 via 10.1.0.254 metric 1000000" + ours
		upper   = "128.0.0.0/1 dev 1 via 10.1.0.254 metric 1000000" + ours
	)
	for _, c := range []struct {
		what   string
		routes []string
		drop   int
		add    []string
	}{
		{"connected", []string{"10.1.0.0/24 dev 1 src 10.1.0.1 proto 2", "10.1.0.0/24 dev 2 src 10.1.0.2 proto 2"}, 0,
			[]string{"10.1.0.128/25 dev 2 metric 1000001" + ours, "10.1.0.0/25 dev 2 metric 1000001" + ours,
				"10.1.0.128/25 dev 1 metric 1000000" + ours, "10.1.0.0/25 dev 1 metric 1000000" + ours}},
		{"another network on the interface", []string{"10.2.0.0/24 dev 1 src 10.2.0.1 proto 2", "default dev 1 via 10.2.0.254"}, 0, nil},
		{"another interface", []string{"10.3.0.0/24 dev 3 src 10.3.0.1 proto 2", "default dev 3 via 10.3.0.254"}, 0, nil},
		{"the default route", []string{gateway}, 0, []string{upper, lower}},
		{"another default route before it", []string{"default dev 3 via 10.3.0.254", gateway}, 0, nil},
		{"one of a worse metric", []string{"default dev 3 via 10.3.0.254", gateway + " metric 9"}, 0, nil},
		{"a better route with several next hops", []string{"default", gateway + " metric 9"}, 0, nil},
		{"a source of the administrator's", []string{gateway + " src 192.0.2.1"}, 0, nil},
		{"it is done", []string{upper, lower, gateway}, 0, nil},
		{"the twin of an older daemon", []string{gateway + ours, gateway}, 1, []string{upper, lower}},
		{"a host route's twin stands behind", []string{host, host + ours}, 1, []string{host + ours}},
		{"a host route is done", []string{host + ours, host}, 0, nil},
		{"its route has gone", []string{lower, upper}, 2, nil},
		{"somebody else's network", []string{"10.9.0.0/24 dev 3 src 10.3.0.9 proto 73"}, 1, nil},
		{"of another address", []string{lower + " src 10.1.0.101", upper + " src 10.1.0.101", gateway}, 2, []string{upper, lower}},
	} {
		var routes []netlink.Route
		for _, s := range c.routes {
			routes = append(routes, route(s))
		}
		drop, add := planSources([]*netInterface{a, b, {index: 3, name: "c"}}, routes, nets, true)
		var got, want []string
		for _, r := range add {
			got = append(got, fmt.Sprintf("%s proto %d", routeKey(r), r.Protocol))
		}
		for _, s := range c.add {
			r := route(s)
			want = append(want, fmt.Sprintf("%s proto %d", routeKey(r), r.Protocol))
		}
		if len(drop) != c.drop || !slices.Equal(got, want) {
			t.Errorf("%s: %d go and %q come, wanted %d and %q", c.what, len(drop), got, c.drop, want)
		}
	}
	// Checking one network leaves the routes created for another alone.
	routes := []netlink.Route{route("0.0.0.0/1 dev 3 via 10.3.0.254 metric 1000000 src 10.3.0.9 proto 73"),
		route("128.0.0.0/1 dev 3 via 10.3.0.254 metric 1000000 src 10.3.0.9 proto 73"), route(lower + " metric 1000001"), route(upper + " metric 1000001"),
		route("default dev 3 via 10.3.0.254"), route("default dev 1 via 10.1.0.254")}
	if drop, add := planSources([]*netInterface{a, b, c}, routes, nets, false); len(drop)+len(add) != 0 {
		t.Errorf("another network's: %v go, %v come", drop, add)
	}
}

// The source is correct as soon as Start returns, and a start with a cancelled context does not leave it half
// configured.
func TestStartSetsSourceTogetherWithAddress(t *testing.T) {
	p, w := newPeer(t)
	x := newIP(t)
	r := sourced(w, "ACS", "150")[0]
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if res := x.Start(ctx, r); res.Err == nil && len(carries(t, r.IP.Address)) == 0 {
		t.Fatalf("%+v", res)
	}
	want := w.ip("1")
	if len(carries(t, r.IP.Address)) > 0 {
		want = r.IP.Address
	}
	if got := p.sourceSeen(t, w.ip("9")); got != want {
		t.Errorf("%s, wanted %s", got, want)
	}
	ok(t, x.Stop(t.Context(), r))
}

// The administrator changes the default route with the usual commands while a service address is the source.
func TestDefaultRouteCanChangeWhileSourceIsSet(t *testing.T) {
	_, w := newPeer(t)
	x := newIP(t)
	rs := sourced(w, "ACS", "150", "::150")
	for i, c := range []struct{ family, gateway, far string }{{"-4", w.ip(""), "203.0.113.1"}, {"-6", fmt.Sprintf("fd09:%d::", w.n), "2001:db8::1"}} {
		r := rs[i]
		route := func(args ...string) {
			t.Helper()
			tool(t, "ip", append([]string{c.family, "route"}, args...)...)
		}
		leavesBy := func(gateway string) { // asks the kernel; nothing is sent
			t.Helper()
			check(t, KeepSources([]SourceNetwork{{Network: "net1", Interfaces: w.names, Sources: parseAll(r.IP.Sources)}}))
			got, err := netlink.RouteGet(net.ParseIP(c.far))
			if gateway == "" && err == nil || gateway != "" && (err != nil || !got[0].Gw.Equal(net.ParseIP(gateway)) || !got[0].Src.Equal(net.ParseIP(r.IP.Address))) {
				t.Errorf("wanted the gateway %q: %v, %v", gateway, got, err)
			}
		}
		route("add", "default", "via", c.gateway+"21", "dev", w.names[0])
		ok(t, x.Start(t.Context(), r))
		leavesBy(c.gateway + "21")
		route("del", "default")
		route("add", "default", "via", c.gateway+"22", "dev", w.names[0])
		leavesBy(c.gateway + "22")
		route("replace", "default", "via", c.gateway+"23", "dev", w.names[0])
		leavesBy(c.gateway + "23")
		route("del", "default")
		leavesBy("")
		ok(t, x.Stop(t.Context(), r))
	}
}

// LVS with direct routing needs the service address on lo of every node.
func TestServiceAddressOnLoopbackIsLeftAlone(t *testing.T) {
	p, w := newPeer(t)
	x := newIP(t)
	r := sourced(w, "ACS", "150")[0]
	addAddress(t, nil, "lo", r.IP.Address+"/32")
	t.Cleanup(func() { tool(t, "ip", "address", "del", r.IP.Address+"/32", "dev", "lo") })
	expect(t, "probe on the standby", x.Probe(t.Context(), r), executor.Stopped)
	check(t, KeepSources([]SourceNetwork{{Network: "net1", Interfaces: w.names, Sources: parseAll(r.IP.Sources)}}))
	if got := p.sourceSeen(t, w.ip("9")); got != w.ip("1") {
		t.Errorf("the standby sends from %s", got)
	}
	expect(t, "start", x.Start(t.Context(), r), executor.Running)
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	for name, want := range map[string]bool{"lo": true, w.names[0]: false, w.names[1]: false} {
		if _, has := snapshot(t, name).carries(netip.MustParseAddr(r.IP.Address)); has != want {
			t.Errorf("%s has the address: %v", name, has)
		}
	}
}
