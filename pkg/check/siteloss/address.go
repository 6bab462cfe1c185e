package siteloss

import (
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// UnreachableOn names the groups that are online on the node, although clients may not reach them in its site.
func UnreachableOn(s *state.State, node string, now time.Time) (found []problem.Cause) {
	d := s.Definition
	if d == nil || len(d.Sites) == 0 || d.SiteOf(node) == "" {
		return nil
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if s.Instance(g.Name, node).State != state.Online {
			continue
		}
		if is, why := Reachable(d, g, node); is != api.Yes && !waived(d, problem.CheckSiteAddress, "resource_group "+g.Name, now) {
			found = append(found, problem.SiteWithoutAddress.About(g.Name).With("site", d.SiteOf(node)).Because(why))
		}
	}
	return found
}

// Reachable says whether clients would reach the group on the node, and if not, why. An address of another node's subnet
// is uncertain, because a router may carry it there.
func Reachable(d *cluster.Definition, g *cluster.ResourceGroup, node string) (is api.Certainty, why string) {
	labels := d.ServiceIPsOn(g, node)
	if len(labels) == 0 && len(g.ServiceIPs) > 0 {
		return api.No, "it has no service IP"
	}
	holds := func(node string, s *cluster.ServiceIP) (inside, known bool) {
		a, err := netip.ParseAddr(s.Address)
		if n := d.Node(node); n != nil && err == nil {
			subnet, err := netip.ParsePrefix(n.Addresses[s.Network])
			return subnet.Contains(a), err == nil
		}
		return false, false
	}
	for _, label := range labels {
		s := d.ServiceIP(label)
		if s == nil {
			continue
		}
		elsewhere := slices.ContainsFunc(g.Nodes, func(other string) bool { inside, _ := holds(other, s); return inside })
		if inside, known := holds(node, s); known && !inside && elsewhere {
			return api.Uncertain, "its service IP " + label + " is outside the subnet of " + node
		}
	}
	return api.Yes, ""
}
