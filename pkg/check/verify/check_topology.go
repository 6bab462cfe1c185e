package verify

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// checkTable lists all checks in numerical order. A number is never reused, even after its check is removed.
var checkTable = slices.Concat(definitionChecks, topologyChecks, storageChecks, mirrorChecks, exportChecks, systemChecks, addressChecks, scriptChecks, agentChecks, policyChecks,
	serviceChecks, thirdVoteChecks, siteChecks, safetyChecks, securityChecks, capacityChecks, stateChecks, conditionChecks)

var definitionChecks = []Check{
	{ID: "V0101", Severity: api.SeverityError, Title: "the configuration is valid", run: checkValid,
		Why: "an invalid configuration cannot be activated", Fix: "correct the value that the finding names"},
	{ID: "V0102", Severity: api.SeverityWarning, Title: "no name is a keyword of clmgr", run: checkReserved,
		Why: "clmgr and scripts can misunderstand such a name", Fix: "rename the object (clmgr modify CLASS NAME NAME=new)"},
	{ID: "V0103", Severity: api.SeverityWarning, Title: "no two names differ only in case", run: checkCase,
		Why: "such names are easily confused", Fix: "rename one of them"},
}

var topologyChecks = []Check{
	{ID: "V0201", Severity: api.SeverityError, Title: "every node answers", run: checkSilent,
		Why: "a node that does not answer cannot take any group over, and could not be verified", Fix: "start the node's daemon, or check its networks"},
	{ID: "V0202", Severity: api.SeverityError, Title: "every node has its own addresses", run: checkOwnAddresses, Needs: []string{"interfaces"}, witnesses: true,
		Why: "the other nodes expect this node at its address, and service IPs use the interface that has it", Fix: "configure the address on the node, or correct it with clmgr modify node NODE ADDRESSES=..."},
	{ID: "V0203", Severity: api.SeverityError, Title: "interfaces of cluster networks are up", run: checkLinks, Needs: []string{"interfaces"},
		Why: "if the node has no other interface there, it has lost the network and cannot run groups with addresses on it. If it has one, the next failure takes the network away", Fix: "check the cable, the switch port and the configuration of the interface"},
	{ID: "V0204", Severity: api.SeverityInfo, Title: "each network has a second interface on the node", run: checkSingleInterface, Needs: []string{"interfaces"},
		Why: "if the only interface fails, the groups must move to another node", Fix: "bond two interfaces, or add a second interface to the network"},
	{ID: "V0205", Severity: api.SeverityError, Title: "nodes reach each other on every network", run: checkReach, Needs: []string{"reachability"}, witnesses: true,
		Why: "this path cannot carry heartbeats when the other one fails", Fix: "check routes, switches and firewalls between the two nodes (TCP and UDP, ports in node.yaml)"},
	{ID: "V0206", Severity: api.SeverityWarning, Title: "a node's interfaces have the configured prefix lengths", run: checkPrefixes, Needs: []string{"interfaces"},
		Why: "the nodes disagree about which addresses they reach directly", Fix: "correct the interface, or ADDRESSES= of the node"},
	{ID: "V0207", Severity: api.SeverityWarning, Title: "each of two nodes has a probe target that answers", run: checkTargets,
		Why: "when a switch port fails and its link stays up, two nodes cannot tell which of them is cut off. The groups may end up on that node, until the port is repaired", Fix: "name a router or another machine that is always on the clients' network: clmgr modify network NETWORK PROBE_TARGETS=ADDRESS. On AIX it must answer pings"},
	{ID: "V0208", Severity: api.SeverityWarning, Title: "virtual adapters on AIX poll their uplink", run: checkUplinks,
		Why: "the adapter shows a link even when the way out of its server is down, so groups may stay where no client reaches them",
		Fix: "run this on the node, and reboot it later: chdev -l ADAPTER -a poll_uplink=yes -P"},
	{ID: "V0301", Severity: api.SeverityError, Title: "all nodes have the same configuration", run: checkSameDefinition, witnesses: true,
		Why: "this node works with an older configuration until it has received the newest one", Fix: "wait a moment and verify again; if the finding stays, look at that node's log"},
	{ID: "V0302", Severity: api.SeverityError, Title: "no service IP is on two nodes", run: checkDoubleAddress, Needs: []string{"interfaces"},
		Why: "clients reach sometimes one node, sometimes the other", Fix: "remove the address on the node that does not run the group, and find out who configured it there"},
	{ID: "V0303", Severity: api.SeverityError, Title: "service IPs are where their groups are", run: checkStrayAddress, Needs: []string{"interfaces"},
		Why: "the cluster did not configure this address, so it does not move it. When the group starts on another node, two nodes have the address", Fix: "remove the address on this node (ip address del) and from its network configuration"},
	{ID: "V0304", Severity: api.SeverityError, Title: "file systems are mounted only where their groups are", run: withLayouts(checkStrayMount), Needs: []string{"mounts"},
		Why: "two nodes that write to one file system destroy it", Fix: "unmount it on this node, and find out what mounted it"},
	{ID: "V0305", Severity: api.SeverityError, Title: "addresses are configured on the nodes that have them", run: checkLostAddress, Needs: []string{"interfaces"},
		Why: "clients cannot reach the service although its group is online", Fix: "find out what removed the address. The cluster configures it again by itself, unless the group is suspended or UNMANAGED; clmgr query events shows why it could not"},
	{ID: "V0306", Severity: api.SeverityError, Title: "file systems are mounted where their groups are", run: checkLostMount, Needs: []string{"mounts"},
		Why: "the application now writes into the empty directory, and these data are lost after a failover", Fix: "stop the application, mount the file system, and start the application again. The cluster does this by itself, unless the group is suspended or UNMANAGED"},
}

func checkValid(in *Input, h *hits) {
	for _, f := range in.Faults {
		h.add("", strings.TrimSpace(f.Key), "%s", f.String())
	}
}

var reserved = strings.Fields("all any auto both cluster default false home local manual never next no node none now off on online offline true yes")

func (in *Input) eachName(f func(class, name string)) {
	if in.Definition == nil {
		return
	}
	for _, c := range attribute.Classes() {
		if c.Derived {
			continue
		}
		for _, n := range c.Names(in.Definition) {
			f(c.Name, n)
		}
	}
}

func checkReserved(in *Input, h *hits) {
	in.eachName(func(class, name string) {
		if slices.Contains(reserved, strings.ToLower(name)) {
			h.add("", class+" "+name, "the name %q is a keyword of clmgr", name)
		}
	})
}

func checkCase(in *Input, h *hits) {
	seen := map[string]string{}
	in.eachName(func(class, name string) {
		key := class + " " + strings.ToLower(name)
		if other, ok := seen[key]; ok && other != name {
			h.add("", class+" "+name, "there is also a %s %s", class, other)
			return
		}
		seen[key] = name
	})
}

func checkSilent(in *Input, h *hits) {
	for _, n := range slices.Sorted(maps.Keys(in.Silent)) {
		hit := h.add(n, "node "+n, "it did not answer: %s", in.Silent[n])
		if in.isWitness(n) {
			hit.as(api.SeverityWarning).Why = "without the witness's vote, the next failure may cost the majority"
		}
	}
}

// each calls f for every node of the definition that answered and collected the needed facts.
func (in *Input) each(needs []string, f func(n *cluster.Node, facts *Facts)) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.Nodes {
		n := &in.Definition.Nodes[i]
		facts := in.Nodes[n.Name]
		if facts == nil || slices.ContainsFunc(needs, func(k string) bool { _, missed := facts.Missed[k]; return missed }) {
			continue
		}
		f(n, facts)
	}
}

// address returns a node's own address on a network, and its prefix length (0 if not given).
func address(n *cluster.Node, network string) (netip.Addr, int, bool) {
	text, ok := n.Addresses[network]
	if !ok {
		return netip.Addr{}, 0, false
	}
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.Addr(), p.Bits(), true
	}
	a, err := netip.ParseAddr(text)
	return a, 0, err == nil
}

// carrier is the interface that carries an address, and the prefix length there.
func (f *Facts) carrier(a netip.Addr) (*Interface, int) {
	for i := range f.Interfaces {
		for _, text := range f.Interfaces[i].Addresses {
			if p, err := netip.ParsePrefix(text); err == nil && p.Addr() == a {
				return &f.Interfaces[i], p.Bits()
			}
		}
	}
	return nil, 0
}

func checkOwnAddresses(in *Input, h *hits) {
	in.each([]string{"interfaces"}, func(n *cluster.Node, f *Facts) {
		for _, w := range in.Definition.Networks {
			if a, _, ok := address(n, w.Name); ok {
				if i, _ := f.carrier(a); i == nil {
					h.add(n.Name, "network "+w.Name, "no interface has the node's address %s", a)
				}
			}
		}
	})
}

func (in *Input) eachLink(needs []string, f func(n *cluster.Node, w *cluster.Network, i *Interface, bits int, facts *Facts)) {
	in.each(needs, func(n *cluster.Node, facts *Facts) {
		for k := range in.Definition.Networks {
			w := &in.Definition.Networks[k]
			if a, _, ok := address(n, w.Name); ok {
				if i, bits := facts.carrier(a); i != nil {
					f(n, w, i, bits, facts)
				}
			}
		}
	})
}

func checkLinks(in *Input, h *hits) {
	in.eachLink([]string{"interfaces"}, func(n *cluster.Node, w *cluster.Network, i *Interface, _ int, _ *Facts) {
		switch {
		case !i.Up:
			h.add(n.Name, "network "+w.Name, "the interface %s is switched off", i.Name)
		case i.Carrier == "down" || i.Carrier == "lowerlayerdown":
			h.add(n.Name, "network "+w.Name, "the interface %s has no link", i.Name)
		}
	})
	in.each([]string{"interfaces"}, func(n *cluster.Node, f *Facts) {
		for _, w := range in.Definition.Networks {
			own, _, _ := address(n, w.Name)
			carrier, _ := f.carrier(own)
			for _, name := range n.Interfaces[w.Name] {
				if carrier == nil || carrier.Name != name { // that one was reported above
					f.checkNamed(h, n.Name, w.Name, name)
				}
			}
		}
	})
}

// checkNamed checks an interface that the definition names.
func (f *Facts) checkNamed(h *hits, node, network, name string) {
	k := slices.IndexFunc(f.Interfaces, func(i Interface) bool { return i.Name == name })
	switch {
	case k < 0:
		h.add(node, "network "+network, "the configured interface %s does not exist", name)
	case !f.Interfaces[k].Up:
		h.add(node, "network "+network, "the interface %s is switched off", name)
	case f.Interfaces[k].Carrier == "down" || f.Interfaces[k].Carrier == "lowerlayerdown":
		h.add(node, "network "+network, "the interface %s has no link", name)
	}
}

func checkSingleInterface(in *Input, h *hits) {
	in.eachLink([]string{"interfaces"}, func(n *cluster.Node, w *cluster.Network, i *Interface, bits int, f *Facts) {
		if strings.HasPrefix(i.Name, "bond") || strings.HasPrefix(i.Name, "team") || i.Loopback || w.Private || len(n.Interfaces[w.Name]) > 1 {
			return
		}
		own, _, _ := address(n, w.Name)
		subnet, err := own.Prefix(bits)
		if err != nil {
			return
		}
		for k := range f.Interfaces {
			other := &f.Interfaces[k]
			if other.Name == i.Name {
				continue
			}
			for _, text := range other.Addresses {
				if p, err := netip.ParsePrefix(text); err == nil && subnet.Contains(p.Addr()) {
					return
				}
			}
		}
		h.add(n.Name, "network "+w.Name, "the node has only the interface %s there", i.Name)
	})
}

func checkReach(in *Input, h *hits) {
	in.each([]string{"reachability"}, func(n *cluster.Node, f *Facts) {
		for _, r := range f.Reach {
			if r.Error != "" && in.Silent[r.Node] == "" {
				h.add(n.Name, "network "+r.Network, "node %s does not answer at %s: %s", r.Node, r.Address, r.Error)
			}
		}
	})
}

func checkPrefixes(in *Input, h *hits) {
	in.eachLink([]string{"interfaces"}, func(n *cluster.Node, w *cluster.Network, i *Interface, bits int, _ *Facts) {
		if a, want, _ := address(n, w.Name); want != 0 && want != bits {
			h.add(n.Name, "network "+w.Name, "%s/%d is configured, but the interface %s has /%d", a, want, i.Name, bits)
		}
	})
}

// checkTargets checks the networks with service IPs. If there are none yet, a target on any network will do. A
// witness is as good as a target on its networks.
func checkTargets(in *Input, h *hits) {
	if in.Definition == nil || len(in.Definition.ServingNodes()) != 2 {
		return
	}
	witnessed := map[string]string{}
	in.eachWitness(func(w *cluster.Node) { maps.Copy(witnessed, w.Addresses) })
	in.each(nil, func(n *cluster.Node, f *Facts) {
		anywhere := len(witnessed) > 0 || slices.Contains(slices.Collect(maps.Values(f.Targets)), "")
		for _, network := range slices.Sorted(maps.Keys(f.Targets)) {
			serves := slices.ContainsFunc(in.Definition.ServiceIPs, func(s cluster.ServiceIP) bool { return s.Network == network })
			if why := f.Targets[network]; why != "" && witnessed[network] == "" && (serves || !anywhere && len(in.Definition.ServiceIPs) == 0) {
				h.add(n.Name, "network "+network, "%s", why)
			}
		}
	})
}

func checkSameDefinition(in *Input, h *hits) {
	newest := uint64(0)
	for _, n := range in.nodeNames() {
		newest = max(newest, in.Nodes[n].Definition)
	}
	for _, n := range in.nodeNames() {
		if v := in.Nodes[n].Definition; v != newest {
			h.add(n, "node "+n, "it has version %d of the configuration, but other nodes have %d", v, newest)
		}
	}
}

// serviceAddress is a service IP's address.
func serviceAddress(s *cluster.ServiceIP) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s.Address)
	return a, err == nil
}

func (in *Input) eachService(f func(s *cluster.ServiceIP, a netip.Addr)) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.ServiceIPs {
		if a, ok := serviceAddress(&in.Definition.ServiceIPs[i]); ok {
			f(&in.Definition.ServiceIPs[i], a)
		}
	}
}

func (in *Input) holdersOf(a netip.Addr) []string {
	var out []string
	for _, n := range in.nodeNames() {
		if i, _ := in.Nodes[n].carrier(a); i != nil {
			out = append(out, n)
		}
	}
	return out
}

func checkDoubleAddress(in *Input, h *hits) {
	in.eachService(func(s *cluster.ServiceIP, a netip.Addr) {
		if on := in.holdersOf(a); len(on) > 1 {
			h.add("", "service_ip "+s.Name, "%s is configured on %s at the same time", a, strings.Join(on, " and "))
		}
	})
}

// groupWith finds the group that lists a service IP or a file system.
func (in *Input) groupWith(name string, list func(*cluster.ResourceGroup) []string) *cluster.ResourceGroup {
	for i := range in.Definition.ResourceGroups {
		if g := &in.Definition.ResourceGroups[i]; slices.Contains(list(g), name) {
			return g
		}
	}
	return nil
}

// mayHold reports whether the cluster's state lets a node have resources of the group. Unknown counts as yes, because a
// finding must rest on known facts.
func (in *Input) mayHold(g *cluster.ResourceGroup, node string) bool {
	if g == nil || in.Status == nil {
		return in.Status == nil
	}
	s := in.Status.Group(g.Name)
	if s == nil {
		return false // not in the active definition: nobody has it
	}
	i := s.On(node)
	if i == nil {
		return false
	}
	return i.State != api.GroupOffline
}

// awaitsFirstStart reports whether the cluster has never started the group, and the services of one of its nodes are
// stopped. What runs there may be the service itself, which their start takes over, so nobody must be told to remove it.
func (in *Input) awaitsFirstStart(g *cluster.ResourceGroup, node string) bool {
	if g == nil || !g.Has(node) {
		return false
	}
	s, n := in.Status.Group(g.Name), in.Status.Node(node)
	return (s == nil || s.Generation == 0) && n != nil && (n.State == api.NodeOffline || n.State == api.NodeUnmanaged)
}

func (in *Input) nodesMounting(point string) (count int) {
	for _, f := range in.Nodes {
		if f != nil && slices.ContainsFunc(f.Mounts, func(m Mount) bool { return m.Point == point }) {
			count++
		}
	}
	return count
}

func checkStrayAddress(in *Input, h *hits) {
	in.eachService(func(s *cluster.ServiceIP, a netip.Addr) {
		g := in.groupWith(s.Name, func(g *cluster.ResourceGroup) []string { return g.ServiceIPs })
		holders := in.holdersOf(a)
		for _, n := range holders {
			if !in.mayHold(g, n) && (len(holders) > 1 || !in.awaitsFirstStart(g, n)) {
				h.add(n, "service_ip "+s.Name, "%s is configured on this node, but its group does not run here", a)
			}
		}
	})
}

// checkLostAddress uses the cluster's state, which has the addresses of the active definition; the definition being
// verified may have others.
func checkLostAddress(in *Input, h *hits) {
	if in.Status == nil {
		return
	}
	in.each([]string{"interfaces"}, func(n *cluster.Node, f *Facts) {
		lost := func(what, text string) {
			if a, err := netip.ParseAddr(text); err == nil {
				if i, _ := f.carrier(a); i == nil {
					h.add(n.Name, what, "%s is not configured on any interface of the node", a)
				}
			}
		}
		for _, g := range in.Status.Groups {
			for _, r := range g.Resources {
				if r.Kind == "service_ip" && (r.Site == "" || r.Site == in.Status.SiteOf(n.Name)) && in.has(g.Name, n.Name, r.Name) {
					lost("service_ip "+r.Name, r.Address)
				}
			}
		}
		for _, s := range in.Status.Nodes {
			for _, a := range s.Addresses {
				if s.Name == n.Name && a.Kind == api.AddressPersistent {
					lost("persistent_ip "+a.Label, a.Address)
				}
			}
		}
	})
}

func checkLostMount(in *Input, h *hits) {
	if in.Status == nil || !in.Active {
		return
	}
	in.each([]string{"mounts"}, func(n *cluster.Node, f *Facts) {
		for i := range in.Definition.FileSystems {
			fs := &in.Definition.FileSystems[i]
			g := in.groupWith(fs.Name, func(g *cluster.ResourceGroup) []string { return g.FileSystems })
			if g == nil || !in.has(g.Name, n.Name, fs.Name) {
				continue
			}
			if !slices.ContainsFunc(f.Mounts, func(m Mount) bool { return m.Point == fs.MountPoint }) {
				h.add(n.Name, "file_system "+fs.Name, "nothing is mounted on %s, although the group runs here", fs.MountPoint)
			}
		}
	})
}

// has reports whether the node certainly has the group's resource: the group runs there, and no pending change of the
// definition adds or removes it.
func (in *Input) has(group, node, resource string) bool {
	g := in.Status.Group(group)
	if g == nil {
		return false
	}
	i := g.On(node)
	return i != nil && (i.State == api.GroupOnline || i.State == api.GroupUnmanaged) &&
		!slices.ContainsFunc(i.Changes, func(c api.InstanceChange) bool { return c.Resource == resource })
}

func checkStrayMount(in *Input, h *hits) {
	in.each([]string{"mounts"}, func(n *cluster.Node, f *Facts) {
		for i := range in.Definition.FileSystems {
			fs := &in.Definition.FileSystems[i]
			g := in.groupWith(fs.Name, func(g *cluster.ResourceGroup) []string { return g.FileSystems })
			if in.mayHold(g, n.Name) || in.awaitsFirstStart(g, n.Name) && in.nodesMounting(fs.MountPoint) == 1 {
				continue
			}
			if k := slices.IndexFunc(f.Mounts, func(m Mount) bool { return m.Point == fs.MountPoint }); k >= 0 {
				h.add(n.Name, "file_system "+fs.Name, "%s is mounted on %s, but its group does not run here", f.Mounts[k].Source, fs.MountPoint)
			}
		}
	})
}
