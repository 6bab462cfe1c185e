package attribute

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func nodeClass() Class {
	return newClass(Class{Name: "node", Aliases: []string{"no"}, Doc: "a member machine"},
		func(d *cluster.Definition) *[]cluster.Node { return &d.Nodes }, func(n *cluster.Node) *string { return &n.Name },
		field[cluster.Node]{Attribute{Name: "COMMPATH", Kind: KindAddress,
			Doc: "the node's address on the first network, with or without a prefix length; for PowerHA's scripts, see ADDRESSES"},
			func(d *cluster.Definition, n *cluster.Node) string {
				for _, w := range d.Networks {
					if a := n.Addresses[w.Name]; a != "" {
						return a
					}
				}
				return ""
			},
			func(d *cluster.Definition, n *cluster.Node, v string) error {
				if len(d.Networks) == 0 {
					return fmt.Errorf("the address needs a network; first add one (clmgr add network net1)")
				}
				network := usualNetwork(d)
				if network == "" {
					network = d.Networks[0].Name
				}
				return setAddress(n, network, v)
			}},
		field[cluster.Node]{Attribute{Name: "ADDRESSES", Aliases: []string{"ADDRESS"}, Kind: KindPairs, Refers: "network", isMap: true, normalise: withNetwork,
			Doc: "the node's own address on each network, for example net1:10.1.1.1/24,net2:10.2.2.1/24"},
			func(_ *cluster.Definition, n *cluster.Node) string {
				var out []string
				for _, k := range slices.Sorted(maps.Keys(n.Addresses)) {
					out = append(out, k+":"+n.Addresses[k])
				}
				return strings.Join(out, ",")
			},
			func(d *cluster.Definition, n *cluster.Node, v string) error {
				n.Addresses = nil
				for _, p := range cluster.SplitList(v) {
					net, a, ok := strings.Cut(withNetwork(d, p), ":")
					if !ok {
						return fmt.Errorf("%q is not of the form network:address", p)
					}
					if n.Addresses[net] != "" {
						return fmt.Errorf("network %s is given twice", net)
					}
					if err := setAddress(n, net, a); err != nil {
						return err
					}
				}
				return nil
			}},
		field[cluster.Node]{Attribute{Name: "INTERFACES", Aliases: []string{"INTERFACE"}, Kind: KindPairs, Refers: "network",
			Doc: "the node's interfaces on a network, the preferred one first, for example net1:eth0,net1:eth2; default: found by their addresses"},
			func(_ *cluster.Definition, n *cluster.Node) string {
				var out []string
				for _, k := range slices.Sorted(maps.Keys(n.Interfaces)) {
					for _, i := range n.Interfaces[k] {
						out = append(out, k+":"+i)
					}
				}
				return strings.Join(out, ",")
			}, setInterfaces},
		nodeSite(),
		integer(Attribute{Name: "CAPACITY", Default: "0", Doc: "the highest total WEIGHT of the groups that the node takes; 0: no limit"},
			0, 1_000_000, func(n *cluster.Node) *int { return &n.Capacity }),
		boolean(Attribute{Name: "START_ON_BOOT", Default: "true", Doc: "cluster services that ran before the node went down start again at boot"},
			func(n *cluster.Node) bool { return n.StartOnBoot == nil || *n.StartOnBoot }, func(n *cluster.Node, v bool) { n.StartOnBoot = &v }),
		boolean(Attribute{Name: "PLATFORM_RESTART", Default: "false",
			Doc: "the platform can start a second copy of the node, for example the HA restart of a virtual machine"},
			func(n *cluster.Node) bool { return n.PlatformRestart }, func(n *cluster.Node, v bool) { n.PlatformRestart = v }),
		boolean(Attribute{Name: "WITNESS", Default: "false", Doc: "the node only votes, and holds no group; it gives two nodes their third vote"},
			func(n *cluster.Node) bool { return n.Witness }, func(n *cluster.Node, v bool) { n.Witness = v }),
	)
}

// withNetwork puts the name of the cluster's only network before an address that has none.
func withNetwork(d *cluster.Definition, address string) string {
	if _, _, err := cluster.ParseNodeAddress(address); err == nil && len(d.Networks) == 1 {
		return d.Networks[0].Name + ":" + address
	}
	return address
}

func setInterfaces(_ *cluster.Definition, n *cluster.Node, v string) error {
	all := map[string][]string{}
	for _, p := range cluster.SplitList(v) {
		net, name, ok := strings.Cut(p, ":")
		if !ok {
			return fmt.Errorf("%q is not of the form network:interface", p)
		}
		if !cluster.IsInterface(name) {
			return fmt.Errorf("%q is not the name of an interface of network %s; use a name such as eth0 or en1", name, net)
		}
		if slices.Contains(all[net], name) {
			return fmt.Errorf("interface %s is given twice for network %s", name, net)
		}
		all[net] = append(all[net], name)
	}
	n.Interfaces = nil
	if len(all) > 0 {
		n.Interfaces = all
	}
	return nil
}

func setAddress(n *cluster.Node, network, v string) error {
	if v == "" {
		delete(n.Addresses, network)
		return nil
	}
	if _, _, err := cluster.ParseNodeAddress(v); err != nil {
		return err
	}
	if n.Addresses == nil {
		n.Addresses = map[string]string{}
	}
	n.Addresses[network] = v
	return nil
}

func networkClass() Class {
	return newClass(Class{Name: "network", Aliases: []string{"ne", "nw", "net"}, Doc: "a network for heartbeats and service IPs"},
		func(d *cluster.Definition) *[]cluster.Network { return &d.Networks }, func(n *cluster.Network) *string { return &n.Name },
		field[cluster.Network]{Attribute{Name: "TYPE", Kind: KindEnum, Values: []string{"ether"}, Default: "ether", Doc: "an IP network"},
			func(*cluster.Definition, *cluster.Network) string { return "ether" },
			func(_ *cluster.Definition, _ *cluster.Network, v string) error {
				if v != "" && !strings.EqualFold(v, "ether") {
					return fmt.Errorf("only ether is possible")
				}
				return nil
			}},
		prefix(Attribute{Name: "PREFIX", Aliases: []string{"NETMASK"}, Doc: "prefix length (or netmask) of service IPs here; default: that of the node's interface"},
			func(n *cluster.Network) *int { return &n.Prefix }),
		boolean(Attribute{Name: "PUBLIC", Default: "true", Doc: "false: the network carries heartbeats only, no service IPs"},
			func(n *cluster.Network) bool { return !n.Private }, func(n *cluster.Network, v bool) { n.Private = !v }),
		enum(Attribute{Name: "RESOURCE_DIST_PREF", Aliases: []string{"DISTRIBUTION"}, Values: cluster.Distributions, Default: cluster.DefaultDistribution,
			Doc: "how a service IP chooses its interface: spread (AC) or together (C), optionally away from or with the persistent IP (ACPL, CPL). With ACS, CS and ACPLS it " +
				"is also the source address of what the node sends there, with NOALI never"},
			func(n *cluster.Network) *string { return &n.Distribution }, nil),
		text(Attribute{Name: "SOURCE_IP", Kind: KindName, Refers: "service_ip",
			Doc: "with ACS, CS and ACPLS: the service IP that is the source address when a node has several; default: the first one"},
			func(n *cluster.Network) *string { return &n.SourceIP }),
		names(Attribute{Name: "PROBE_TARGETS", Aliases: []string{"NETMON"}, Kind: KindList,
			Doc: "addresses in the network's subnet that a node must reach, such as routers; one that alone loses them all gives its groups away"},
			func(n *cluster.Network) *[]string { return &n.ProbeTargets }),
	)
}

func serviceIPClass() Class {
	c := newClass(Class{Name: "service_ip", Aliases: []string{"se", "sip", "si"}, Doc: "an address for clients, which moves with its group"},
		func(d *cluster.Definition) *[]cluster.ServiceIP { return &d.ServiceIPs }, func(s *cluster.ServiceIP) *string { return &s.Name },
		text(Attribute{Name: "ADDRESS", Aliases: []string{"IPADDR", "IP"}, Kind: KindAddress, Required: true,
			Doc: "the IP address; not needed if the name is an address"}, func(s *cluster.ServiceIP) *string { return &s.Address }),
		text(Attribute{Name: "NETWORK", Kind: KindName, Refers: "network", Required: true, Doc: "its network",
			Implied: "the nodes have addresses on only one"},
			func(s *cluster.ServiceIP) *string { return &s.Network }),
		prefix(Attribute{Name: "PREFIX", Aliases: []string{"NETMASK"}, Doc: "prefix length or netmask; default: that of the network"},
			func(s *cluster.ServiceIP) *int { return &s.Prefix }),
		text(Attribute{Name: "INTERFACE", Doc: "the name of the interface; default: chosen by RESOURCE_DIST_PREF of the network"},
			func(s *cluster.ServiceIP) *string { return &s.Interface }),
		boolean(Attribute{Name: "RESET_CONNECTIONS", Default: "true",
			Doc: "after a move or a failover, the cluster resets old connections, so that clients do not wait for an answer that cannot come"},
			func(s *cluster.ServiceIP) bool { return !s.NoConnectionReset }, func(s *cluster.ServiceIP, v bool) { s.NoConnectionReset = !v }),
		inSite("its group has it only in this site; default: in all", func(s *cluster.ServiceIP) *string { return &s.Site }),
		text(Attribute{Name: "ROUTED_BY", Doc: "the agent that tells the platform where the address is: ocf:PROVIDER:TYPE or user:TYPE"},
			func(s *cluster.ServiceIP) *string { return &s.RoutedBy }),
		words(Attribute{Name: "PARAMS", Doc: "the parameters of ROUTED_BY: name:value, separated by blanks"},
			func(s *cluster.ServiceIP) *map[string]string { return &s.Params }, cluster.Secret),
		routed(),
	)
	plain := c.create
	c.create = func(d *cluster.Definition, name string) {
		plain(d, name)
		if _, err := netip.ParseAddr(name); err == nil {
			d.ServiceIP(name).Address = name
		}
		d.ServiceIP(name).Network = usualNetwork(d)
	}
	return c
}

// routed shows what is in effect, and stores only what nothing else implies.
func routed() field[cluster.ServiceIP] {
	f := boolean(Attribute{Name: "ROUTED", Default: "false",
		Doc: "the platform decides where the address leads, as in a cloud, so ARP is not used; implied by ROUTED_BY and by its group's PROBE_PORT"},
		func(s *cluster.ServiceIP) bool { return s.Routed }, func(s *cluster.ServiceIP, v bool) { s.Routed = v })
	write := f.write
	f.read = func(d *cluster.Definition, s *cluster.ServiceIP) string { return strconv.FormatBool(d.IsRouted(s)) }
	f.write = func(d *cluster.Definition, s *cluster.ServiceIP, v string) error {
		was := s.Routed
		s.Routed = false
		implied := d.IsRouted(s)
		if err := write(d, s, v); err != nil || !implied {
			return err
		}
		if !s.Routed && v != "" {
			return errors.New("ROUTED_BY or the group's PROBE_PORT implies ROUTED; remove that first")
		}
		s.Routed = s.Routed && was
		return nil
	}
	return f
}

func persistentIPClass() Class {
	return newClass(Class{Name: "persistent_ip", Aliases: []string{"pe", "pip"}, Doc: "an address that stays on one node"},
		func(d *cluster.Definition) *[]cluster.PersistentIP { return &d.PersistentIPs }, func(p *cluster.PersistentIP) *string { return &p.Name },
		text(Attribute{Name: "ADDRESS", Aliases: []string{"IPADDR", "IP"}, Kind: KindAddress, Required: true, Doc: "the IP address"},
			func(p *cluster.PersistentIP) *string { return &p.Address }),
		text(Attribute{Name: "NODE", Kind: KindName, Refers: "node", Required: true, Doc: "the node to which it belongs"},
			func(p *cluster.PersistentIP) *string { return &p.Node }),
		text(Attribute{Name: "NETWORK", Kind: KindName, Refers: "network", Required: true, Doc: "its network"},
			func(p *cluster.PersistentIP) *string { return &p.Network }),
		prefix(Attribute{Name: "PREFIX", Aliases: []string{"NETMASK"}, Doc: "prefix length or netmask; default: that of the network"},
			func(p *cluster.PersistentIP) *int { return &p.Prefix }),
	)
}

func repositoryClass() Class {
	type F = cluster.Repository
	return newClass(Class{Name: "repository", Aliases: []string{"rp", "repo"}, Doc: "a shared file or disk that has the third vote in a cluster of two nodes"},
		func(d *cluster.Definition) *[]F { return &d.Repositories }, func(f *F) *string { return &f.Name },
		text(Attribute{Name: "DEVICE", Kind: KindPath, Required: true, Doc: "absolute path of the file or raw device, the same on all nodes"},
			func(f *F) *string { return &f.Device }),
		text(Attribute{Name: "UUID", ReadOnly: true, Doc: "the volume's ID, set by clmgr format repository"}, func(f *F) *string { return &f.UUID }),
		field[F]{Attribute{Name: "STATE", Kind: KindEnum, ReadOnly: true,
			Values: []string{cluster.RepositoryActive, cluster.RepositorySpare, cluster.RepositoryLost, cluster.RepositoryUnformatted},
			Doc:    "active: in use; backup: can replace the active one; lost: a backup has replaced it; unformatted: run clmgr format repository"},
			func(d *cluster.Definition, f *F) string { return d.RepositoryState(f) },
			func(*cluster.Definition, *F, string) error { return nil }},
		inSite("where the disk or its server stands", func(f *F) *string { return &f.Site }),
	)
}

func fenceClass() Class {
	type F = cluster.FenceDevice
	return newClass(Class{Name: "fence_device", Aliases: []string{"fd", "fence"}, Doc: "a device that switches nodes off, or takes their disks away (STORAGE)"},
		func(d *cluster.Definition) *[]F { return &d.FenceDevices }, func(f *F) *string { return &f.Name },
		text(Attribute{Name: "AGENT", Kind: KindPath, Required: true, Doc: "absolute path of a fence agent"}, func(f *F) *string { return &f.Agent }),
		names(Attribute{Name: "NODES", Refers: "node", Required: true, Doc: "the nodes that it can switch off"}, func(f *F) *[]string { return &f.Nodes }),
		pairs(Attribute{Name: "PARAMS", Doc: "parameters of the agent: name:value,...; put a value with a comma or a blank in double quotes; use password_script for a password"},
			func(f *F) *map[string]string { return &f.Params }, cluster.Secret),
		pairs(Attribute{Name: "PLUGS", Doc: "the plug (port) of each node: node:plug,...; default: the node's name"},
			func(f *F) *map[string]string { return &f.Plugs }, notSecret),
		seconds(Attribute{Name: "TIMEOUT", Default: "20", Doc: "how long one call of the agent may take; clmgr add chooses more if the agent's power_timeout is above 20"}, func(f *F) *time.Duration { return &f.Timeout }),
		field[F]{Attribute{Name: "LEVELS", Aliases: []string{"LEVEL"}, Kind: KindList,
			Doc: "its levels, 1 to 9. They are tried in order, and all devices of a level must report the node as off; default: tried alone, after the levels"},
			func(_ *cluster.Definition, f *F) string {
				var out []string
				for _, l := range f.Levels {
					out = append(out, strconv.Itoa(l))
				}
				return strings.Join(out, ",")
			},
			func(_ *cluster.Definition, f *F, v string) error {
				f.Levels = nil
				for _, word := range cluster.SplitList(v) {
					n, err := parseInt(word, 1, cluster.MaxFenceLevel)
					if err != nil {
						return err
					}
					f.Levels = append(f.Levels, n)
				}
				return nil
			}},
		field[F]{Attribute{Name: "CHECK_INTERVAL", Kind: KindSeconds, Default: cluster.FormatSeconds(cluster.DefaultFenceCheck),
			Doc: "how often the cluster checks that it answers; 1 s or more, 0: only after a boot"},
			func(_ *cluster.Definition, f *F) string {
				if f.CheckInterval == nil {
					return ""
				}
				return cluster.FormatSeconds(*f.CheckInterval)
			},
			func(_ *cluster.Definition, f *F, v string) error {
				f.CheckInterval = nil
				if v == "" {
					return nil
				}
				t, err := cluster.ParseSeconds(v)
				if err == nil {
					f.CheckInterval = &t
				}
				return err
			}},
		boolean(Attribute{Name: "STORAGE", Default: "false",
			Doc: "it takes the node's disks away (fence_scsi, fence_mpath) instead of switching the node off; this alone does not start its groups elsewhere"},
			func(f *F) bool { return f.Storage }, func(f *F, v bool) { f.Storage = v }),
		boolean(Attribute{Name: "POWER_ON", Default: "false", Doc: "switch a node on again after fencing it; at most 3 times in 24 hours"},
			func(f *F) bool { return f.PowerOn }, func(f *F, v bool) { f.PowerOn = v }),
		inSite("where the device itself stands", func(f *F) *string { return &f.Site }),
	)
}
