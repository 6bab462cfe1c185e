package linux

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// routeProtocol marks the routes that a Steerer created; no others are touched. `ip route` shows it as "proto".
const routeProtocol = 72

// sixMetric is the metric of a Steerer's IPv6 routes. It is better than the kernel's own (256, 1024).
const sixMetric = 64

// A Steerer keeps this machine's routes off failed interfaces. As long as a route names an interface, the kernel keeps
// sending through it, even if it has lost its carrier or nobody answers on it. An address that was moved to another
// interface would then receive its clients' packets, but its replies would be lost.
//
// For each route through the failed interface, the Steerer adds a preferred twin through the other one, and removes it
// when the interface recovers. It never deletes or changes routes that it did not create; its own appear in `ip route`
// as "proto 72". A Steerer is not safe for concurrent use.
type Steerer struct {
	log  *slog.Logger
	seen map[string][]netlink.Route // interface -> its last known routes
	tell map[string]telling         // interface -> pending announcements
	now  []Detour                   // as last applied

	filtered []string // see filterARP
}

// NewSteerer creates a Steerer. It adopts routes left by an earlier process.
func NewSteerer(log *slog.Logger) *Steerer {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &Steerer{log: log.With("component", "routes"), seen: map[string][]netlink.Route{}, tell: map[string]telling{}}
}

// announceOwn is how many times the node's own addresses are announced after a change.
const announceOwn = 3

// Steer applies the detours and removes all others. names lists all interfaces that may ever need one; their routes are
// remembered, because an interface loses its routes when it is switched off. Steer is called repeatedly, does nothing
// if all is in order, and never blocks.
func (s *Steerer) Steer(names []string, detours []Detour) error {
	all, err := interfaces()
	if err != nil {
		return err
	}
	byName, byIndex := map[string]*netInterface{}, map[int]string{}
	for _, i := range all {
		byName[i.name], byIndex[i.index] = i, i.name
	}
	routes, err := retryDump(func() ([]netlink.Route, error) {
		return netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_MAIN}, netlink.RT_FILTER_TABLE)
	})
	if err != nil {
		return fmt.Errorf("list the routes: %w", err)
	}
	own, others := map[string]netlink.Route{}, map[string][]netlink.Route{}
	for _, r := range routes {
		switch name := byIndex[r.LinkIndex]; {
		case r.Protocol == sourceProtocol: // source routes follow the others
		case r.Protocol == routeProtocol:
			own[routeKey(r)] = r
		case name != "" && steerable(r):
			others[name] = append(others[name], r)
		}
	}
	failed := map[string]bool{}
	for _, d := range detours {
		failed[d.From] = true
	}
	for _, name := range names {
		if len(others[name]) > 0 || !failed[name] {
			s.seen[name] = others[name]
		}
	}
	errs := apply(own, s.twins(byName, detours))
	s.filterARP(detours)
	s.announce(byName, detours)
	return errors.Join(errs...)
}

// twins lists the routes that bypass the failed interfaces. Routes that others need to reach their gateway come first.
func (s *Steerer) twins(byName map[string]*netInterface, detours []Detour) []netlink.Route {
	var out []netlink.Route
	for _, d := range detours {
		to := byName[d.To]
		if to == nil {
			continue
		}
		for _, r := range s.seen[d.From] {
			t := netlink.Route{LinkIndex: to.index, Dst: r.Dst, Gw: r.Gw, Src: r.Src, Scope: r.Scope, Table: unix.RT_TABLE_MAIN,
				Type: unix.RTN_UNICAST, Protocol: routeProtocol, Priority: r.Priority, Family: r.Family}
			if r.Family == netlink.FAMILY_V6 {
				t.Priority, t.Src = sixMetric, nil
			}
			if t.Gw != nil {
				t.Flags = int(netlink.FLAG_ONLINK)
			}
			out = append(out, t)
		}
	}
	slices.SortStableFunc(out, func(a, b netlink.Route) int { return boolInt(a.Gw != nil) - boolInt(b.Gw != nil) })
	return out
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// apply reconciles the Steerer's routes with the wanted ones.
func apply(own map[string]netlink.Route, want []netlink.Route) []error {
	var errs []error
	wanted := map[string]bool{}
	for _, r := range want {
		wanted[routeKey(r)] = true
	}
	for key, r := range own {
		if wanted[key] {
			continue
		}
		if err := netlink.RouteDel(&r); err != nil && !errors.Is(err, unix.ESRCH) {
			errs = append(errs, fmt.Errorf("remove the route %s: %w", r, err))
		}
	}
	for _, r := range want {
		key := routeKey(r)
		if _, there := own[key]; there {
			continue
		}
		own[key] = r
		// Neither exclusive nor appended: the kernel puts it before an IPv4 route of the same metric, as `ip route prepend` does.
		if err := netlink.RouteAddEcmp(&r); err != nil && !errors.Is(err, unix.EEXIST) {
			errs = append(errs, fmt.Errorf("add the route %s: %w", r, err))
		}
	}
	return errs
}

// announce tells the neighbours which interface reaches the node's own addresses, a few times after each change.
func (s *Steerer) announce(byName map[string]*netInterface, detours []Detour) {
	for _, d := range detours {
		if !slices.ContainsFunc(s.now, func(o Detour) bool { return o.From == d.From && o.To == d.To }) {
			s.log.Warn("traffic of a failed interface now leaves through another one", "failed", d.From, "other", d.To)
			s.tell[d.To] = telling{announceOwn, d.Own}
			delete(s.tell, d.From)
		}
	}
	for _, o := range s.now {
		if !slices.ContainsFunc(detours, func(d Detour) bool { return d.From == o.From }) {
			s.log.Info("traffic leaves through the repaired interface again", "interface", o.From)
			s.tell[o.From] = telling{announceOwn, o.Own}
			delete(s.tell, o.To)
		}
	}
	s.now = slices.Clone(detours)
	var out speakers
	defer out.close()
	for name, t := range s.tell {
		i := byName[name]
		if t.left == 0 || i == nil || !i.usable() {
			delete(s.tell, name)
			continue
		}
		s.tell[name] = telling{t.left - 1, t.own}
		for _, a := range t.own {
			if a.Is4() {
				_ = out.announce(i, a) // it is repeated, and neighbours eventually ask anyway
			}
		}
	}
}

// A telling counts the remaining announcements of the node's own addresses on an interface.
type telling struct {
	left int
	own  []netip.Addr
}

// steerable reports whether a route may get a twin, which requires that it leaves this machine through a single
// interface.
func steerable(r netlink.Route) bool {
	if r.Type != unix.RTN_UNICAST || len(r.MultiPath) > 0 {
		return false
	}
	if r.Dst == nil {
		return true
	}
	return !r.Dst.IP.IsLinkLocalUnicast() && !r.Dst.IP.IsMulticast()
}

func routeKey(r netlink.Route) string {
	dst := "default"
	if r.Dst != nil {
		if ones, _ := r.Dst.Mask.Size(); ones > 0 {
			dst = r.Dst.String()
		}
	}
	return fmt.Sprintf("%d %s via %s src %s dev %d metric %d", r.Family, dst, r.Gw, r.Src, r.LinkIndex, r.Priority)
}
