package verify

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var systemChecks = []Check{
	{ID: "V0501", Severity: api.SeverityWarning, Title: "all nodes run the same version", run: checkVersions, witnesses: true,
		Why: "two versions may run together only during an upgrade", Fix: "upgrade the nodes with the older version"},
	{ID: "V0502", Severity: api.SeverityWarning, Title: "all nodes understand the newest format", run: checkFormats, witnesses: true,
		Why: "new features are refused until all nodes understand the newest format", Fix: "upgrade the nodes with the older version"},
	{ID: "V0503", Severity: api.SeverityWarning, Title: "all nodes run the same operating system", run: checkSystems,
		Why: "applications may behave differently after a failover", Fix: "install the same level of the operating system on all nodes"},
	{ID: "V0504", Severity: api.SeverityWarning, Title: "nodes are of similar size", run: checkSizes,
		Why: "an application that needs a large node may not run on a small one", Fix: "enlarge the node, or limit its groups with CAPACITY and WEIGHT"},
	{ID: "V0505", Severity: api.SeverityError, Title: "the daemon runs as root", run: checkRoot,
		Why: "without root's rights it can neither configure addresses nor mount file systems", Fix: "start the daemon with its systemd unit"},
	{ID: "V0506", Severity: api.SeverityWarning, Title: "AIX stops when it loses rootvg", run: checkCriticalRoot,
		Why: "a node that has lost rootvg runs on, but may be unable to stop its groups or halt itself",
		Fix: "run this on the node: chvg -r y rootvg"},
	{ID: "V0507", Severity: api.SeverityWarning, Title: "the size of files is not limited", run: checkFileSizeLimit,
		Why: "backups and applications fail when a file reaches the limit",
		Fix: "on AIX, run chuser fsize=-1 fsize_hard=-1 root and reboot. On Linux, remove LimitFSIZE from the unit, and restart the daemon"},
}

var addressChecks = []Check{
	{ID: "V0601", Severity: api.SeverityWarning, Title: "labels resolve to their addresses", run: checkLabels, Needs: []string{"names"},
		Why: "applications and scripts that use the name reach another machine", Fix: "correct /etc/hosts or DNS"},
	{ID: "V0602", Severity: api.SeverityInfo, Title: "labels resolve on every node", run: checkLabelsKnown, Needs: []string{"names"},
		Why: "applications and scripts that use the name do not find it; the cluster itself uses addresses", Fix: "add the label to /etc/hosts of the node"},
	{ID: "V0603", Severity: api.SeverityError, Title: "no service IP is a node's own address", run: checkOwnService,
		Why: "the address would be taken from the node, or stay there when the group moves", Fix: "use another address for the service IP"},
	{ID: problem.CheckMTU, Severity: api.SeverityError, Title: "all nodes have the same MTU on a network", run: checkMTU, Needs: []string{"interfaces"},
		Why: "large packets between these nodes are lost, although heartbeats and pings arrive", Fix: "set the same MTU on all nodes and on the switch"},
	{ID: "V0605", Severity: api.SeverityError, Title: "the interface of a service IP exists", run: checkForcedInterface, Needs: []string{"interfaces"},
		Why: "the service IP cannot be configured on this node", Fix: "correct INTERFACE= of the service IP, or give the interface the same name on all nodes"},
	{ID: "V0606", Severity: api.SeverityError, Title: "IPv6 is on where it is needed", run: checkIPv6, Needs: []string{"settings"},
		Why: "the address cannot be configured", Fix: "set net.ipv6.conf.all.disable_ipv6=0"},
	{ID: "V0607", Severity: api.SeverityWarning, Title: "all nodes have one prefix length on a network", run: checkOnePrefix, Needs: []string{"interfaces"},
		Why: "the nodes disagree about which addresses they reach directly", Fix: "correct the prefix length of the interfaces"},
	{ID: "V0608", Severity: api.SeverityWarning, Title: "each network has its own subnet", run: checkOverlap,
		Why: "two networks in one subnet use the same path, so both fail when one interface fails", Fix: "give each network a subnet and a switch of its own"},
	{ID: "V0609", Severity: api.SeverityError, Title: "each address is on one node", run: checkDuplicateOwn, Needs: []string{"interfaces"},
		Why: "some of the packets for this node reach the other node", Fix: "correct the address of the wrong interface"},
	{ID: "V0701", Severity: api.SeverityError, Title: "no host name is a service label", run: checkHostIsLabel,
		Why: "clients of the service reach this node, even if the group runs on another one", Fix: "rename the host or the label"},
	{ID: "V0702", Severity: api.SeverityWarning, Title: "the node's name resolves to an address of the node", run: checkHostResolves, Needs: []string{"names"},
		Why: "applications that listen on the host's name cannot be reached from other machines", Fix: "set one of the node's own addresses for its name in /etc/hosts"},
	{ID: "V0703", Severity: api.SeverityWarning, Title: "each node has its own host name", run: checkHostNames,
		Why: "logs and applications cannot tell the two nodes apart", Fix: "give each machine a host name of its own"},
}

func checkVersions(in *Input, h *hits) {
	differ(in, h, "node %s runs %s, most nodes run %s", func(f *Facts) string { return f.Version })
}

// differ reports the nodes whose value differs from the majority's. An empty value means unknown.
func differ(in *Input, h *hits, format string, value func(*Facts) string) {
	count := map[string]int{}
	most := ""
	for _, n := range in.nodeNames() {
		v := value(in.Nodes[n])
		if v == "" {
			continue
		}
		if count[v]++; most == "" || count[v] > count[most] {
			most = v
		}
	}
	if len(count) < 2 {
		return
	}
	for _, n := range in.nodeNames() {
		if v := value(in.Nodes[n]); v != "" && v != most {
			h.add(n, "node "+n, format, n, v, most)
		}
	}
}

func checkFormats(in *Input, h *hits) {
	newest := 0
	for _, n := range in.nodeNames() {
		newest = max(newest, in.Nodes[n].Format)
	}
	for _, n := range in.nodeNames() {
		if f := in.Nodes[n].Format; f < newest {
			h.add(n, "node "+n, "its daemon understands format %d, but other nodes understand %d", f, newest)
		}
	}
}

func checkSystems(in *Input, h *hits) {
	differ(in, h, "node %s runs %s, most nodes run %s", func(f *Facts) string { return f.System.OS + " " + f.System.Arch + " " + f.System.Kernel })
}

func checkSizes(in *Input, h *hits) {
	most := int64(0)
	for _, n := range in.nodeNames() {
		most = max(most, in.Nodes[n].System.MemoryMiB)
	}
	for _, n := range in.nodeNames() {
		if m := in.Nodes[n].System.MemoryMiB; m > 0 && m*2 < most {
			h.add(n, "node "+n, "it has %d MiB of memory, but another node has %d", m, most)
		}
	}
}

func checkRoot(in *Input, h *hits) {
	for _, n := range in.nodeNames() {
		if f := in.Nodes[n]; f.System.UID != 0 {
			h.add(n, "node "+n, "it runs as user %d", f.System.UID)
		}
	}
}

func checkLabels(in *Input, h *hits) {
	in.each([]string{"names"}, func(n *cluster.Node, f *Facts) {
		in.eachLabel(func(object, label string, a netip.Addr) {
			name, asked := f.Names[label]
			if asked && len(name.Addresses) > 0 && !slices.Contains(name.Addresses, a.String()) {
				h.add(n.Name, object, "%s resolves to %s, but its address is %s", label, strings.Join(name.Addresses, ", "), a)
			}
		})
	})
}

func (in *Input) eachLabel(f func(object, label string, a netip.Addr)) {
	in.eachService(func(s *cluster.ServiceIP, a netip.Addr) { f("service_ip "+s.Name, s.Name, a) })
	for _, p := range in.Definition.PersistentIPs {
		if a, err := netip.ParseAddr(p.Address); err == nil {
			f("persistent_ip "+p.Name, p.Name, a)
		}
	}
}

func checkLabelsKnown(in *Input, h *hits) {
	in.each([]string{"names"}, func(n *cluster.Node, f *Facts) {
		in.eachLabel(func(object, label string, _ netip.Addr) {
			if name, asked := f.Names[label]; asked && len(name.Addresses) == 0 {
				h.add(n.Name, object, "%s does not resolve: %s", label, name.Error)
			}
		})
	})
}

func checkOwnService(in *Input, h *hits) {
	in.eachService(func(s *cluster.ServiceIP, a netip.Addr) {
		for i := range in.Definition.Nodes {
			n := &in.Definition.Nodes[i]
			for _, w := range in.Definition.Networks {
				if own, _, ok := address(n, w.Name); ok && own == a {
					h.add(n.Name, "service_ip "+s.Name, "%s is the node's own address on %s", a, w.Name)
				}
			}
		}
	})
}

func checkMTU(in *Input, h *hits) {
	mtus := alike[int]{}
	in.eachLink([]string{"interfaces"}, func(n *cluster.Node, w *cluster.Network, i *Interface, _ int, _ *Facts) {
		if first, differs := mtus.differs(w.Name, n.Name, i.MTU); differs {
			h.add(n.Name, "network "+w.Name, "the MTU of %s is %d, but on node %s it is %d", i.Name, i.MTU, first.node, first.value)
		}
	})
}

func checkForcedInterface(in *Input, h *hits) {
	in.each([]string{"interfaces"}, func(n *cluster.Node, f *Facts) {
		in.eachService(func(s *cluster.ServiceIP, _ netip.Addr) {
			g := in.groupWith(s.Name, func(g *cluster.ResourceGroup) []string { return g.ServiceIPs })
			if s.Interface == "" || g == nil || !g.Has(n.Name) || !in.Definition.MayHave(n.Name, s) {
				return
			}
			if !slices.ContainsFunc(f.Interfaces, func(i Interface) bool { return i.Name == s.Interface }) {
				h.add(n.Name, "service_ip "+s.Name, "the node has no interface %s", s.Interface)
			}
		})
	})
}

func checkIPv6(in *Input, h *hits) {
	in.each([]string{"settings"}, func(n *cluster.Node, f *Facts) {
		if f.Settings["net.ipv6.conf.all.disable_ipv6"] != "1" {
			return
		}
		in.eachService(func(s *cluster.ServiceIP, a netip.Addr) {
			g := in.groupWith(s.Name, func(g *cluster.ResourceGroup) []string { return g.ServiceIPs })
			if a.Is6() && g != nil && g.Has(n.Name) && in.Definition.MayHave(n.Name, s) {
				h.add(n.Name, "service_ip "+s.Name, "%s is an IPv6 address, but IPv6 is switched off on the node", a)
			}
		})
	})
}

func checkOnePrefix(in *Input, h *hits) {
	lengths := alike[int]{}
	in.eachLink([]string{"interfaces"}, func(n *cluster.Node, w *cluster.Network, i *Interface, bits int, _ *Facts) {
		link := w.Name + " " + in.Definition.SiteOf(n.Name) // each site may have a subnet of its own
		if first, differs := lengths.differs(link, n.Name, bits); differs {
			h.add(n.Name, "network "+w.Name, "%s has the prefix length %d, but on node %s it is %d", i.Name, bits, first.node, first.value)
		}
	})
}

func checkOverlap(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.Nodes {
		n := &in.Definition.Nodes[i]
		var seen []struct {
			network string
			subnet  netip.Prefix
		}
		for _, w := range in.Definition.Networks {
			a, bits, ok := address(n, w.Name)
			if !ok || bits == 0 {
				continue
			}
			p := netip.PrefixFrom(a, bits).Masked()
			for _, s := range seen {
				if s.subnet.Overlaps(p) {
					h.add(n.Name, "network "+w.Name, "%s lies in the subnet of network %s (%s)", a, s.network, s.subnet)
				}
			}
			seen = append(seen, struct {
				network string
				subnet  netip.Prefix
			}{w.Name, p})
		}
	}
}

func checkDuplicateOwn(in *Input, h *hits) {
	in.each([]string{"interfaces"}, func(n *cluster.Node, _ *Facts) {
		for _, w := range in.Definition.Networks {
			a, _, ok := address(n, w.Name)
			if !ok {
				continue
			}
			for _, other := range in.holdersOf(a) {
				if other != n.Name {
					h.add(other, "network "+w.Name, "it has the address %s, which belongs to node %s", a, n.Name)
				}
			}
		}
	})
}

func checkHostIsLabel(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		short, _, _ := strings.Cut(f.System.Hostname, ".")
		in.eachService(func(s *cluster.ServiceIP, _ netip.Addr) {
			if strings.EqualFold(s.Name, f.System.Hostname) || strings.EqualFold(s.Name, short) {
				h.add(n.Name, "service_ip "+s.Name, "the node's host name is %s", f.System.Hostname)
			}
		})
	})
}

func checkHostResolves(in *Input, h *hits) {
	in.each([]string{"names", "interfaces"}, func(n *cluster.Node, f *Facts) {
		name, asked := f.Names[f.System.Hostname]
		if !asked {
			return
		}
		if len(name.Addresses) == 0 {
			h.add(n.Name, "node "+n.Name, "its host name %s does not resolve: %s", f.System.Hostname, name.Error)
			return
		}
		for _, text := range name.Addresses {
			a, err := netip.ParseAddr(text)
			if err != nil || a.IsLoopback() {
				continue
			}
			if i, _ := f.carrier(a); i != nil {
				return
			}
		}
		h.add(n.Name, "node "+n.Name, "its host name %s resolves to %s, but other machines cannot reach the node at any of these addresses", f.System.Hostname, strings.Join(name.Addresses, ", "))
	})
}

func checkHostNames(in *Input, h *hits) {
	seen := map[string]string{}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		k := strings.ToLower(f.System.Hostname)
		if other, ok := seen[k]; ok && k != "" {
			h.add(n.Name, "node "+n.Name, "node %[2]s has the same host name, %[1]s", f.System.Hostname, other)
			return
		}
		seen[k] = n.Name
	})
}
