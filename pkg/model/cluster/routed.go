package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// IsRouted reports whether the platform decides where an address leads, so that ARP says nothing about it.
func (d *Definition) IsRouted(s *ServiceIP) bool {
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.ProbePort != 0 && slices.Contains(g.ServiceIPs, s.Name) {
			return true
		}
	}
	return s.Routed || s.RoutedBy != ""
}

// Routes is like Definition.IsRouted, for one of the group's own addresses.
func (g *ResourceGroup) Routes(s *ServiceIP) bool {
	return s.Routed || s.RoutedBy != "" || g.ProbePort != 0
}

// Router returns the address's ROUTED_BY in the form in which executors take an agent, or nil.
func (s *ServiceIP) Router() *ApplicationController {
	if s.RoutedBy == "" {
		return nil
	}
	return &ApplicationController{Name: s.Name, Agent: s.RoutedBy, Params: s.Params}
}

// RoutedByAgent lists the group's addresses on a node that have ROUTED_BY.
func (d *Definition) RoutedByAgent(g *ResourceGroup, node string) (out []*ServiceIP) {
	for _, label := range g.ServiceIPs {
		if s := d.ServiceIP(label); s != nil && s.RoutedBy != "" && d.MayHave(node, s) {
			out = append(out, s)
		}
	}
	return out
}

func (v resourceRules) routers() {
	for i := range v.d.ServiceIPs {
		s, p := &v.d.ServiceIPs[i], fmt.Sprintf("service_ips[%d]", i)
		name, err := ParseAgent(s.RoutedBy)
		switch {
		case s.RoutedBy == "" && len(s.Params) > 0:
			v.add(p+".params", "leave them out, or set routed_by", "only the agent of routed_by has parameters")
		case s.RoutedBy == "":
		case err != nil || name.Class != AgentOCF && name.Class != AgentUser:
			v.add(p+".routed_by", "ocf:PROVIDER:TYPE or user:TYPE", "%q is not an agent that can route an address", s.RoutedBy)
		default:
			v.agent(p, s.Router())
			for _, key := range []string{"ip", "secondary_private_ip"} { // as the clouds' agents call it
				if other, _, _ := strings.Cut(s.Params[key], "/"); other != "" && canonical(other) != canonical(s.Address) {
					v.add(p+".params."+key, s.Address, "the agent would route %s, which is not the address", other)
				}
			}
		}
	}
}

func (v groupRules) probePort(p string, g *ResourceGroup) {
	if g.ProbePort == 0 {
		return
	}
	other := slices.IndexFunc(v.d.ResourceGroups, func(o ResourceGroup) bool { return o.ProbePort == g.ProbePort })
	switch {
	case g.ProbePort < 1 || g.ProbePort > 65535:
		v.add(p+"probe_port", "1 to 65535", "%d is not a port", g.ProbePort)
	case v.d.ResourceGroups[other].Name != g.Name:
		v.add(p+"probe_port", "another port", "group %s has the probe port %d too, so a balancer could not tell the groups apart",
			v.d.ResourceGroups[other].Name, g.ProbePort)
	}
}
