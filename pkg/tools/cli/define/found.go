package define

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// This file creates a cluster from the command line: nodes, their addresses, and the witness or volumes that provide
// the third vote.

// clusterFromNodes builds the first definition. It reports errors here, in the terms of the command line.
func clusterFromNodes(ctx context.Context, s *session.Session, c *api.CreateCluster) error {
	var names []string
	if v, ok := s.Take("NODES"); ok {
		if names = cluster.SplitList(v); len(names) == 0 {
			return exit.Fail(exit.Missing, "NODES= is empty; name at least one node")
		}
	}
	if c.Name == "" && len(names) == 0 {
		return exit.Fail(exit.Missing, "add cluster needs a name or FILE=cluster.yaml")
	}
	self, err := thisNode(ctx, s, names)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		names = []string{self}
	}
	if c.Name == "" { // as PowerHA's clmgr calls it
		c.Name = self + "_cluster"
	}
	serving := strings.Join(names, ",")
	witness, err := firstWitness(s, self)
	if err != nil {
		return err
	}
	if witness != "" && !slices.Contains(names, witness) {
		names = append(names, witness)
	}
	volumes, err := firstVolumes(ctx, s)
	if err != nil {
		return err
	}
	given, _ := s.Take("ADDRESSES")
	addresses, err := seedAddresses(given, names)
	if err != nil {
		return err
	}
	if err := findAddresses(ctx, s, self, names, addresses); err != nil {
		return err
	}
	lookForAddresses(s, self, addresses[self])
	c.Node = self
	for _, n := range names {
		c.Nodes = append(c.Nodes, api.Seed{Name: n, Addresses: addresses[n]})
	}
	d := firstDefinition(c, volumes)
	if witness != "" {
		d.Node(witness).Witness = true
	}
	if d.Undecided() {
		again := "clmgr add cluster " + c.Name + " NODES=" + serving
		return exit.Fail(exit.Failed, "add cluster %s: %s", c.Name, cluster.ThirdVotes(again+" WITNESS=HOST", again+" REPOSITORIES="))
	}
	if err := firstSettings(s, d); err != nil {
		return err
	}
	if err := session.Problems(d); err != nil {
		return err
	}
	if len(volumes) == 0 && witness == "" && len(s.Set) == 0 {
		return nil
	}
	text, err := session.Encode(d)
	if err != nil {
		return fmt.Errorf("could not write the definition: %w", err)
	}
	c.YAML, c.Nodes = string(text), nil
	return nil
}

// firstWitness returns the witness given with the cluster, or "" if there is none.
func firstWitness(s *session.Session, self string) (string, error) {
	name, given := s.Take("WITNESS")
	_, notBool := cluster.ParseBool(name)
	switch {
	case !given:
	case cluster.CheckName(name) != nil || notBool == nil:
		return "", exit.Fail(exit.Incorrect, "WITNESS=%s: use the name of one machine, for example WITNESS=node3", console.Printable(name))
	case name == self:
		return "", exit.Fail(exit.Incorrect, "WITNESS=%s: a witness cannot create the cluster. Run the command on one of the other nodes", name)
	}
	return name, nil
}

func firstDefinition(c *api.CreateCluster, volumes []cluster.Repository) *cluster.Definition {
	d := &cluster.Definition{Name: c.Name, Repositories: volumes}
	for _, n := range c.Nodes {
		d.Nodes = append(d.Nodes, cluster.Node{Name: n.Name, Addresses: n.Addresses})
		for _, w := range slices.Sorted(maps.Keys(n.Addresses)) {
			if d.Network(w) == nil {
				d.Networks = append(d.Networks, cluster.Network{Name: w})
			}
		}
	}
	return d
}

// thisNode picks this machine from the given names: by its node file, else by its host name, else the first.
func thisNode(ctx context.Context, s *session.Session, names []string) (string, error) {
	host, err := os.Hostname()
	short, _, _ := strings.Cut(host, ".")
	own := []string{host, short}
	if st, err := s.Client.Status(ctx); err == nil && st.Cluster.State == api.ClusterNotConfigured && st.Cluster.LocalNode != "" {
		own = []string{st.Cluster.LocalNode}
	}
	for _, n := range own {
		if slices.Contains(names, n) {
			return n, nil
		}
	}
	for _, n := range names { // typed with its domain
		if first, _, _ := strings.Cut(n, "."); first == own[len(own)-1] {
			return n, nil
		}
	}
	switch {
	case len(names) > 0:
		return names[0], nil
	case err != nil && len(own) > 1:
		return "", exit.Fail(exit.Missing, "set NODES=..., because the name of this machine could not be read: %w", err)
	}
	return own[len(own)-1], nil
}

// firstVolumes returns the repository volumes given with the cluster. Each is named after the last element of its path.
func firstVolumes(ctx context.Context, s *session.Session) ([]cluster.Repository, error) {
	var out []cluster.Repository
	for _, attr := range []string{"REPOSITORIES", "REPOSITORY"} {
		v, _ := s.Take(attr)
		for _, p := range cluster.SplitList(v) {
			p = diskPath(p)
			if !strings.HasPrefix(p, "/") {
				return nil, exit.Fail(exit.Incorrect, "%s=%s: %q is not a path. Use a shared disk (/dev/disk/by-id/...) or a file on a shared file system", attr, console.Printable(v), p)
			}
			device, err := sharedName(ctx, s, p)
			if err != nil {
				return nil, err
			}
			if _, err := os.Stat(p); os.IsNotExist(err) && strings.HasPrefix(path.Clean(p), "/dev/") && !s.Client.OverNetwork() && !isAIXDisk(s, p) {
				return nil, exit.Fail(exit.NotFound, "%s=%s: there is no device %s on this node", attr, console.Printable(v), p)
			}
			name := volumeName(p)
			used := func(n string) bool {
				return slices.ContainsFunc(out, func(r cluster.Repository) bool { return r.Name == n })
			}
			if cluster.CheckName(name) != nil || used(name) {
				name = fmt.Sprintf("repository%d", len(out)+1)
			}
			out = append(out, cluster.Repository{Name: name, Device: device})
		}
	}
	return out, nil
}

// lookForAddresses warns about an address that is given for this node but not configured on it, so the node would be
// unreachable there.
func lookForAddresses(s *session.Session, self string, given map[string]string) {
	own := ownPrefixes()
	for _, w := range slices.Sorted(maps.Keys(given)) {
		text, _, _ := strings.Cut(given[w], "/")
		a, err := netip.ParseAddr(text)
		if err != nil || s.Client.OverNetwork() || slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Addr() == a }) {
			continue
		}
		has := make([]string, 0, len(own))
		for _, p := range own {
			has = append(has, p.String())
		}
		s.Warn("this node does not have the address %s, so other nodes cannot reach %s there. Its addresses: %s", a, self, console.OrNone(has))
	}
}

// findAddresses fills in missing addresses by resolving the nodes' names. This node's own name often resolves to a
// loopback address; its address in the others' subnet is used then.
func findAddresses(ctx context.Context, s *session.Session, self string, names []string, addresses map[string]map[string]string) error {
	network := DefaultNetwork
	for _, n := range names { // the given addresses determine the network's name
		for w := range addresses[n] {
			if len(addresses[n]) == 1 {
				network = w
			}
		}
	}
	found := map[string][]netip.Addr{}
	var missing []string
	for _, n := range names {
		if addresses[n] != nil {
			continue
		}
		missing = append(missing, n)
		list, err := LookUp(ctx, s, n)
		if n != self {
			if err != nil {
				return exit.Fail(exit.Missing, "node %s has no address, and its name could not be resolved here (%w). Add the name to /etc/hosts, or "+
					"set ADDRESSES=%s:address/prefix",
					n, err, n)
			}
			if len(list) == 0 {
				return exit.Fail(exit.Missing, "node %s has no address, and its name resolves to this machine. Correct /etc/hosts, or set ADDRESSES=%s:address/prefix",
					n, n)
			}
		}
		found[n] = list
	}
	chosen, ok := ChooseAddresses(self, missing, found, ownPrefixes())
	if !ok && len(names) > 1 {
		return exit.Fail(exit.Missing, "this node, %s, has no address in the subnet of the other nodes. Set ADDRESSES=%s:address/prefix", self, self)
	}
	for n, a := range chosen {
		addresses[n] = map[string]string{network: a}
	}
	return nil
}

// ChooseAddresses picks one address for each node, all of one protocol if that is possible. own are the addresses of this machine, with their
// prefix lengths.
func ChooseAddresses(self string, names []string, found map[string][]netip.Addr, own []netip.Prefix) (map[string]string, bool) {
	out := map[string]string{}
	if len(names) == 0 {
		return out, true
	}
	v4 := true
	for _, n := range names {
		if n != self {
			v4 = v4 && slices.ContainsFunc(found[n], netip.Addr.Is4)
		}
	}
	pick := func(list []netip.Addr) (netip.Addr, bool) {
		if i := slices.IndexFunc(list, func(a netip.Addr) bool { return a.Is4() == v4 }); i >= 0 {
			return list[i], true
		}
		return netip.Addr{}, false
	}
	var others []netip.Addr
	for _, n := range names {
		if n == self {
			continue
		}
		a, ok := pick(found[n])
		if !ok {
			a = found[n][0]
		}
		others = append(others, a)
		out[n] = a.String()
	}
	if !slices.Contains(names, self) {
		return out, true
	}
	if a, ok := pick(found[self]); ok {
		out[self] = a.String()
		for _, p := range own { // the length gives the subnet, against which later input is checked
			if p.Addr() == a {
				out[self] = p.String()
			}
		}
		return out, true
	}
	var near []netip.Prefix
	for _, p := range own {
		if p.Addr().Is4() == v4 && (len(others) == 0 || slices.ContainsFunc(others, p.Contains)) {
			near = append(near, p)
		}
	}
	if len(near) == 0 || len(others) == 0 && len(near) > 1 {
		return out, false
	}
	out[self] = near[0].String()
	return out, true
}

// ownPrefixes are the addresses of this machine that others can use.
func ownPrefixes() []netip.Prefix {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	var out []netip.Prefix
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil && usable(p.Addr().Unmap()) {
			out = append(out, p)
		}
	}
	return out
}

// FirstSettings lists the cluster's attributes that add cluster takes too, as in PowerHA.
func FirstSettings() (list []grammar.Argument) {
	for _, name := range []string{"FC_SYNC_INTERVAL", "RG_SETTLING_TIME", "MAX_EVENT_TIME", "MAX_RG_PROCESSING_TIME", "DAILY_VERIFICATION",
		"VERIFICATION_HOUR", "HEARTBEAT_FREQUENCY", "DIALECT"} {
		list = append(list, grammar.Argument{name, "value", "as in modify cluster"})
	}
	return append(list, grammar.Argument{"TYPE", "NSC|SC", "PowerHA's word for a cluster without sites, or for one that will get some. It sets DIALECT=powerha"})
}

// firstSettings sets the attributes that are left in the command.
func firstSettings(s *session.Session, d *cluster.Definition) error {
	class := grammar.ClassNamed("cluster")
	if isSet(class, s.Set, "TYPE") && !isSet(class, s.Set, "DIALECT") {
		s.Set = append(s.Set, attribute.Assignment{Attribute: "DIALECT", Value: cluster.DialectPowerHA})
		s.Notice("TYPE sets DIALECT=powerha, so clmgr uses PowerHA's layouts and defaults. For our own: clmgr modify cluster DIALECT=holdfast")
	}
	if len(s.Set) == 0 {
		return nil
	}
	return class.Modify(d, "", s.Set)
}
