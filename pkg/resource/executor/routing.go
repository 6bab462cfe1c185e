package executor

import (
	"context"
	"net/netip"
	"slices"
)

// A Router is an Executor of addresses that can say how this node would answer their clients. It changes nothing, and
// the address need not be here.
type Router interface {
	Routing(ctx context.Context, r Resource) (Routing, error)
}

// A Routing holds the routes that apply to ordinary packets from one address.
type Routing struct {
	MTU     int            // of the address's interface
	Subnets []netip.Prefix // of this node on the address's network
	Steps   []RoutingStep  // in the order of the system's rules
}

// A RoutingStep is a table that a rule makes the system search.
type RoutingStep struct {
	To       netip.Prefix // the destinations to which the rule applies; the zero value means all
	Shortest int          // a result with a shorter prefix is passed over
	Routes   []Route      // the preferred first
}

// A Route leads to a destination. It travels between daemons, so its JSON must stay compatible.
type Route struct {
	To  netip.Prefix `json:"to"`
	Via []netip.Addr `json:"via,omitempty"` // the gateways
	// OnNetwork means that it leaves through an interface on the address's network.
	OnNetwork bool `json:"on_network,omitempty"`
	// Rejects means that packets are dropped, and Throws that the search goes on with the next rule.
	Rejects bool `json:"-"`
	Throws  bool `json:"-"`
	// Automatic means that it comes with an address or from a routing daemon, so other nodes may rightly lack it.
	Automatic bool `json:"-"`
}

// Find returns the route that the whole of a destination takes, unless a part has a route of its own.
func (r *Routing) Find(to netip.Prefix) (found Route, ok bool) {
	covers := func(p netip.Prefix) bool { return p.Bits() <= to.Bits() && p.Contains(to.Addr()) }
	for _, step := range r.Steps {
		if step.To.IsValid() && !covers(step.To) {
			continue
		}
		best := -1
		for i, route := range step.Routes {
			if covers(route.To) && (best < 0 || route.To.Bits() > step.Routes[best].To.Bits()) {
				best = i
			}
		}
		if best < 0 {
			continue
		}
		if found = step.Routes[best]; !found.Throws && (found.Rejects || found.To.Bits() >= step.Shortest) {
			return found, !found.Rejects
		}
	}
	return Route{}, false
}

// Ways returns the routes in force that clients may depend on: the default route, and those that somebody has set up on
// the address's network.
func (r *Routing) Ways() (ways []Route) {
	for _, step := range r.Steps {
		for _, route := range step.Routes {
			to := route.To
			if step.To.Bits() > to.Bits() && to.Overlaps(step.To) {
				to = step.To
			}
			if to.Bits() > 0 && (route.Automatic || !route.OnNetwork) || slices.ContainsFunc(ways, func(w Route) bool { return w.To == to }) {
				continue
			}
			if way, ok := r.Find(to); ok && (to.Bits() == 0 || way.OnNetwork) {
				way.To = to
				ways = append(ways, way)
			}
		}
	}
	return ways
}
