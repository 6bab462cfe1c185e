package pacemaker

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// defaultProbePorts lists the agents that only answer a load balancer's probe.
var defaultProbePorts = map[string]string{"azure-lb": "61000", "gcp-ilb": "60000"}

// awsMoveIP adds its address itself, as a /32. awsvip leaves that to an IPaddr2.
const awsMoveIP = "aws-vpc-move-ip"

// addressParamsOfRouters lists the agents that take an address from another node without its stop, with the parameters
// that name the address.
var addressParamsOfRouters = map[string][]string{awsMoveIP: {"ip", "address"}, "awsvip": {"secondary_private_ip"}}

// absorbCloudAgents turns a unit's agents for a cloud's network into settings of its group and its addresses.
func (t *translation) absorbCloudAgents(u *unit) {
	for _, m := range u.members {
		probes, routes := defaultProbePorts[m.Type] != "", addressParamsOfRouters[m.Type] != nil
		shipped := m.Class == "ocf" && (m.Provider == "heartbeat" || m.Provider == "suse")
		if !probes && !routes || !shipped || m.kind != application || u.everywhere() || !t.cib.Spend(len(u.members)) {
			continue
		}
		absorb := t.absorbRouter
		if probes {
			absorb = t.absorbProbe
		}
		if obstacle := absorb(u, m); obstacle != "" {
			t.log.remark(m.Element, m.block, "it stays an application, because %s", obstacle)
		} else if m.absorbed {
			t.bypass(u, m)
		}
	}
}

// probedPort returns 0 if the agent has no valid port.
func probedPort(m *member) int {
	port, err := strconv.ParseUint(cmp.Or(m.Params.Text("port"), defaultProbePorts[m.Type]), 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

func (t *translation) absorbProbe(u *unit, m *member) (obstacle string) {
	port := probedPort(m)
	switch {
	case port == 0:
		return "its port is not a number from 1 to 65535"
	case u.probe != nil:
		return "a group has only one probe port"
	case t.probePorts[port]:
		return "another group has the same probe port"
	case len(u.members) == 1:
		return "nothing else runs with it"
	}
	u.probe, t.probePorts[port], m.absorbed = m, true, true
	return ""
}

func (t *translation) absorbRouter(u *unit, m *member) (obstacle string) {
	routed, err := netip.ParseAddr(m.Params.Text(addressParamsOfRouters[m.Type]...))
	if err != nil {
		return "the CIB does not have its address"
	}
	i := slices.IndexFunc(u.members, func(other *member) bool {
		text, _ := addressOf(other)
		return other.kind == address && text == routed.String()
	})
	switch {
	case i >= 0 && u.members[i].router != nil:
		return "an address has only one agent that routes it"
	case i >= 0:
		u.members[i].router, m.absorbed = m, true
	case m.Type == awsMoveIP:
		m.kind, m.router = address, m
	default:
		return "no service IP of its group has its address"
	}
	return ""
}

// bypass takes a member out of the unit's order, and keeps the order of those around it.
func (t *translation) bypass(u *unit, gone *member) {
	isGone := func(w wait) bool { return w.on == gone }
	earlier := slices.DeleteFunc(gone.after, isGone)
	gone.after = nil
	for _, m := range u.members {
		if i := slices.IndexFunc(m.after, isGone); i >= 0 && t.cib.Spend(len(earlier)) {
			optional := m.after[i].optional
			m.after = slices.DeleteFunc(m.after, isGone)
			for _, w := range earlier {
				w.optional = w.optional || optional
				m.after = append(m.after, w)
			}
		}
	}
}

// probePort gives a unit's last group its probe port, if it has one.
func (w *writer) probePort(u *unit, g *cluster.ResourceGroup) {
	if u.probe == nil {
		return
	}
	into := importer.Group(g.Name)
	g.ProbePort = probedPort(u.probe)
	w.log.changed(u.probe.Element, into, "it becomes probe_port, which opens once the whole group is online, and closes first")
	w.builtIn(u.probe, into, "port")
}

// routedBy gives an address the agent that routes it.
func (w *writer) routedBy(m *member, ip *cluster.ServiceIP, into importer.Object) {
	var agent cluster.ApplicationController
	w.parameters(m, &agent, into)
	ip.RoutedBy, ip.Params = m.Agent(), agent.Params
	if m.Type == awsMoveIP { // Holdfast must find the address where the agent puts it.
		ip.Prefix = 32
		if nic := m.Params.Text("interface"); cluster.IsInterface(nic) {
			ip.Interface = nic
		}
	}
	w.log.changed(m.Element, into, "it becomes routed_by: its stop is never run, and its failure does not stop the group")
	w.ownOperations(m, into)
}
