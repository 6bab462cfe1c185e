package evidence

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A group starts and opens its ports on a node that cannot answer its clients, so the routes are compared too.

const maxWays = 64

// An outlet is how the holder answers the clients of one service address.
type outlet struct {
	Name    string           `json:"name"` // of the resource
	MTU     int              `json:"mtu,omitempty"`
	Ways    []executor.Route `json:"ways,omitempty"`
	Unknown string           `json:"unknown,omitempty"` // why there is nothing to compare
}

// A routing is this node's for one service address.
type routing struct {
	executor.Routing
	resource executor.Resource
	err      error
}

func (e *Evidence) routings(ctx context.Context, d *cluster.Definition, group string) (list []routing) {
	g := d.Group(group)
	if g == nil || len(g.ServiceIPs) == 0 {
		return nil
	}
	all, _ := resources.Of(d, g, e.Name()) // readiness reports a definition that does not fit this node
	for _, r := range all {
		if x, ok := e.needs.Executors[r.Kind].(executor.Router); ok && r.IP != nil {
			found, err := x.Routing(ctx, r)
			list = append(list, routing{found, r, err})
		}
	}
	return list
}

func (e *Evidence) outlets(ctx context.Context, d *cluster.Definition, group string) (list []outlet) {
	for _, r := range e.routings(ctx, d, group) {
		o := outlet{Name: r.resource.Name, MTU: r.MTU, Ways: slices.DeleteFunc(r.Ways(), func(w executor.Route) bool { return !forClients(d, w) })}
		switch {
		case r.err != nil:
			o.Unknown = r.err.Error()
		case setsRoutes(d, d.Group(group)):
			o.Ways, o.Unknown = nil, "the group sets routes itself"
		case len(o.Ways) > maxWays:
			o.Ways, o.Unknown = nil, fmt.Sprintf("there are more than %d", maxWays)
		}
		list = append(list, o)
	}
	return list
}

// forClients leaves out the routes to and through members, which differ between them by nature.
func forClients(d *cluster.Definition, w executor.Route) bool {
	if w.To.Bits() == 0 {
		return true
	}
	for _, node := range d.NodeNames() {
		for _, n := range d.Networks {
			if a := addressOf(d, node, n.Name); slices.Contains(w.Via, a) || w.To.IsSingleIP() && w.To.Addr() == a {
				return false
			}
		}
	}
	return w.To.Addr().IsGlobalUnicast()
}

// setsRoutes reports whether the group has one of the OCF agents that bring routes along.
func setsRoutes(d *cluster.Definition, g *cluster.ResourceGroup) bool {
	return slices.ContainsFunc(d.ApplicationControllers, func(a cluster.ApplicationController) bool {
		return slices.Contains(g.Applications, a.Name) && (strings.HasSuffix(a.Agent, ":Route") || strings.HasSuffix(a.Agent, ":IPsrcaddr"))
	})
}

// compareRoutes adds to a fact where this node would answer clients otherwise than the holder.
func (s *standby) compareRoutes(ctx context.Context, d *cluster.Definition, group string, theirs []outlet, f *fact) {
	if len(theirs) == 0 {
		return
	}
	for _, own := range s.routings(ctx, d, group) {
		at := slices.IndexFunc(theirs, func(o outlet) bool { return o.Name == own.resource.Name })
		switch what := "the routes for " + own.resource.IP.Address; {
		case at < 0:
		case own.err != nil:
			f.unchecked = append(f.unchecked, what+": "+own.err.Error())
		default:
			if why := theirs[at].Unknown; why != "" {
				f.unchecked = append(f.unchecked, what+" on "+f.holder+": "+why)
			}
			if f.text == "" {
				f.text = "compared its way to the clients with " + f.holder
			}
			for _, x := range own.unlike(&theirs[at], f.holder) {
				if x.patience = likelyAfter; !slices.ContainsFunc(f.findings, func(y finding) bool { return y.subject == x.subject }) {
					f.findings = append(f.findings, x)
				}
			}
		}
	}
}

func (r *routing) unlike(o *outlet, holder string) (found []finding) {
	if o.MTU != 0 && o.MTU != r.MTU {
		found = append(found, finding{kind: problem.RoutingDiffers, subject: "the MTU of network " + r.resource.IP.Network,
			fault: fmt.Sprintf("is %d, but %d on %s", r.MTU, o.MTU, holder)})
	}
	for _, way := range o.Ways {
		if fault := r.lacks(way, holder); fault != "" {
			found = append(found, finding{kind: problem.RoutingDiffers, subject: routeName(way.To), fault: fault})
		}
	}
	// The holder may be the one that has lost it, or the group may have come to such a node.
	isDefault := func(w executor.Route) bool { return w.To.Bits() == 0 }
	own := r.Ways()
	if at := slices.IndexFunc(own, isDefault); at >= 0 && o.Unknown == "" && !slices.ContainsFunc(o.Ways, isDefault) {
		found = append(found, finding{kind: problem.HolderLacksRoute, subject: routeName(own[at].To), fault: "is missing on " + holder})
	}
	return found
}

// lacks says how this node's way to a destination is not the holder's, or returns "".
func (r *routing) lacks(way executor.Route, holder string) string {
	own, ok := r.Find(way.To)
	// A gateway in another subnet, or one that a router has advertised, says nothing about the right one here.
	usable := func(gateway netip.Addr) bool {
		return !gateway.IsLinkLocalUnicast() && slices.ContainsFunc(r.Subnets, func(p netip.Prefix) bool { return p.Contains(gateway) })
	}
	switch shared := func(gateway netip.Addr) bool { return slices.Contains(own.Via, gateway) }; {
	case !ok:
		return fmt.Sprintf("is missing, but %s has it%s", holder, via(way))
	case way.OnNetwork && !own.OnNetwork:
		return fmt.Sprintf("leaves through another network than %s, unlike on %s", r.resource.IP.Network, holder)
	case way.OnNetwork && slices.ContainsFunc(way.Via, usable) && slices.ContainsFunc(own.Via, usable) && !slices.ContainsFunc(way.Via, shared):
		return fmt.Sprintf("leads%s, but on %s%s", via(own), holder, via(way))
	}
	return ""
}

func via(r executor.Route) string {
	if len(r.Via) == 0 {
		return ""
	}
	return " via " + r.Via[0].String()
}

func routeName(to netip.Prefix) string {
	switch {
	case to.Bits() > 0:
		return "the route to " + to.String()
	case to.Addr().Is6():
		return "the IPv6 default route"
	}
	return "the default route"
}
