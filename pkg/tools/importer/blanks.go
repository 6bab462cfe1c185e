package importer

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// addThirdVote gives two nodes a witness, whose address markAddresses then marks.
func (b *Builder) addThirdVote() {
	if !b.Def.Undecided() {
		return
	}
	name := b.NewName("node", "witness")
	for b.Def.Node(name) != nil || b.Def.Group(name) != nil {
		name = b.NewName("node", "witness")
	}
	b.Def.Nodes = append(b.Def.Nodes, cluster.Node{Name: name, Witness: true})
	b.Note("Two nodes need a third vote, so the file has a witness, which can be any small machine. " +
		"A shared disk or a file on an NFS server can take its place; see docs/tasks/witness.md")
}

// markAddresses marks the addresses that the nodes lack. A node needs one on each network of its groups, and one at
// least.
func (b *Builder) markAddresses() {
	d := b.Def
	if len(d.Networks) == 0 {
		d.Networks = []cluster.Network{{Name: b.NewName("network", "lan")}}
	}
	networkOf := map[string]string{} // Definition.NetworksOf is too slow here, because no limit has been checked yet
	for _, s := range d.ServiceIPs {
		networkOf[s.Name] = s.Network
	}
	needs := map[string][]string{}
	for i := range d.ResourceGroups {
		networks := []string{d.ResourceGroups[i].Network}
		for _, name := range d.ResourceGroups[i].ServiceIPs {
			networks = append(networks, networkOf[name])
		}
		networks = slices.Compact(networks)
		for _, node := range d.ResourceGroups[i].Nodes {
			needs[node] = append(needs[node], networks...)
		}
	}
	example := exampleAddresses(d)
	for i := range d.Nodes {
		n := &d.Nodes[i]
		for k, w := range d.Networks {
			needed := slices.Contains(needs[n.Name], w.Name) || len(n.Interfaces[w.Name]) > 0 ||
				k == 0 && len(n.Addresses) == 0
			if !needed || n.Addresses[w.Name] != "" {
				continue
			}
			if n.Addresses == nil {
				n.Addresses = map[string]string{}
			}
			what := "its own address on network %s"
			if n.Witness {
				what = "the address of the machine that gives the third vote, on network %s or routed to it"
			}
			n.Addresses[w.Name] = b.FillIn(Object{"node", n.Name}, example(), what, w.Name)
		}
	}
}

// exampleAddresses returns a source of unused addresses from the ranges that are reserved for documentation.
func exampleAddresses(d *cluster.Definition) func() string {
	used := map[netip.Addr]bool{}
	use := func(address string) {
		a, _, _ := cluster.ParseNodeAddress(address) // Validation reports a bad one.
		used[a] = true
	}
	d = withExamples(d)
	for _, s := range d.ServiceIPs {
		use(s.Address)
	}
	for _, p := range d.PersistentIPs {
		use(p.Address)
	}
	for _, n := range d.Nodes {
		for _, address := range n.Addresses {
			use(address)
		}
	}
	n := 0
	return func() string {
		for {
			n++
			address := fmt.Sprintf("192.0.2.%d", n)
			if n > 254 {
				address = fmt.Sprintf("2001:db8::%x:%x", n>>16, n&0xffff)
			}
			if !used[netip.MustParseAddr(address)] {
				return address
			}
		}
	}
}
