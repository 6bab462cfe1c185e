package linux

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	// A router may have a million routes, and the kernel sends them all. Such a node is seldom asked again.
	maxRoutes, tooManyKept = 2000, time.Hour
	// All addresses share one reading.
	routesKept = time.Second
)

var _ executor.Router = (*Addresses)(nil)

// A routeReading is the kernel's routing for one version of IP.
type routeReading struct {
	interfaces []*netInterface
	rules      []netlink.Rule
	routes     []netlink.Route // by metric
	err        error
	until      time.Time
}

type routeReadings struct {
	mu       sync.Mutex
	byFamily map[int]*routeReading
}

func (c *routeReadings) of(family int) *routeReading {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byFamily == nil {
		c.byFamily = map[int]*routeReading{}
	}
	if old := c.byFamily[family]; old == nil || time.Now().After(old.until) {
		c.byFamily[family] = readRoutes(family)
	}
	return c.byFamily[family]
}

func readRoutes(family int) *routeReading {
	r := &routeReading{until: time.Now().Add(routesKept)}
	if r.interfaces, r.err = interfaces(); r.err != nil {
		return r
	}
	var err error
	r.routes, err = retryDump(func() (list []netlink.Route, err error) {
		err = netlink.RouteListFilteredIter(family, &netlink.Route{}, netlink.RT_FILTER_TABLE, func(route netlink.Route) bool {
			list = append(list, route)
			return len(list) <= maxRoutes
		})
		return list, err
	})
	if err != nil {
		r.err = fmt.Errorf("list the routes: %w", err)
		return r
	}
	if len(r.routes) > maxRoutes {
		return &routeReading{err: fmt.Errorf("there are more than %d routes", maxRoutes), until: time.Now().Add(tooManyKept)}
	}
	slices.SortStableFunc(r.routes, func(a, b netlink.Route) int { return cmp.Compare(a.Priority, b.Priority) })
	if r.rules, err = retryDump(func() ([]netlink.Rule, error) { return netlink.RuleList(family) }); err != nil {
		r.err = fmt.Errorf("list the routing rules: %w", err)
	}
	return r
}

// Routing follows the rules itself, because the kernel looks up no route for an IPv4 source that is not here.
func (x *Addresses) Routing(_ context.Context, r executor.Resource) (executor.Routing, error) {
	w, err := r.IP.Wanted()
	if err != nil {
		return executor.Routing{}, err
	}
	family := netlink.FAMILY_V4
	if w.Addr.Is6() {
		family = netlink.FAMILY_V6
	}
	read := x.routes.of(family)
	if read.err != nil {
		return executor.Routing{}, read.err
	}
	c, err := choose(read.interfaces, r.IP)
	if err != nil {
		return executor.Routing{}, err
	}
	out, links := executor.Routing{MTU: c.on.mtu}, map[int]bool{}
	own, _, _ := candidatesFor(read.interfaces, r.IP, w) // choose has found them
	for _, i := range own {
		links[i.index], out.Subnets = true, append(out.Subnets, i.prefixes()...)
		if _, here := i.carries(w.Addr); here {
			out.MTU = i.mtu
		}
	}
	for i := range read.rules {
		rule := &read.rules[i]
		if !appliesTo(rule, w.Addr) {
			continue
		}
		step := executor.RoutingStep{To: ruleRange(rule.Dst), Shortest: rule.SuppressPrefixlen + 1}
		for k := range read.routes {
			if route := &read.routes[k]; route.Table == rule.Table && route.Protocol != sourceProtocol && route.Tos == 0 {
				step.Routes = append(step.Routes, routeOf(route, links, w.Addr))
			}
		}
		out.Steps = append(out.Steps, step)
	}
	return out, nil
}

// appliesTo reports whether a rule names a table for unmarked packets from the address.
func appliesTo(r *netlink.Rule, from netip.Addr) bool {
	if r.Table <= 0 || r.Invert && r.Dst != nil {
		return false
	}
	special := r.Mark != 0 || r.Tos != 0 || r.OifName != "" || r.IifName != "" && r.IifName != "lo" ||
		r.Sport != nil || r.Dport != nil || r.UIDRange != nil || r.IPProto != 0
	return r.Invert != (!special && (r.Src == nil || ruleRange(r.Src).Contains(from)))
}

func ruleRange(n *net.IPNet) netip.Prefix {
	if n == nil {
		return netip.Prefix{}
	}
	addr, _ := netip.AddrFromSlice(n.IP)
	bits, _ := n.Mask.Size()
	return netip.PrefixFrom(addr, bits).Masked()
}

func routeOf(r *netlink.Route, links map[int]bool, from netip.Addr) executor.Route {
	configured := slices.Contains([]netlink.RouteProtocol{unix.RTPROT_BOOT, unix.RTPROT_STATIC, unix.RTPROT_RA, unix.RTPROT_DHCP}, r.Protocol)
	out := executor.Route{To: destinationOf(r), Throws: r.Type == unix.RTN_THROW, Automatic: !configured || r.Src.Equal(from.AsSlice()),
		Rejects: r.Type == unix.RTN_BLACKHOLE || r.Type == unix.RTN_UNREACHABLE || r.Type == unix.RTN_PROHIBIT}
	for _, hop := range append([]*netlink.NexthopInfo{{LinkIndex: r.LinkIndex, Gw: r.Gw}}, r.MultiPath...) {
		out.OnNetwork = out.OnNetwork || links[hop.LinkIndex]
		if gateway, ok := netip.AddrFromSlice(hop.Gw); ok {
			out.Via = append(out.Via, gateway.Unmap())
		}
	}
	return out
}
