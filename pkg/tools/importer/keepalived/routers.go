package keepalived

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// An instance is a vrrp_instance of one node.
type instance struct {
	*statement
	node *node
}

func (i instance) device() string { return i.last("interface").arg(1) }

// A router is a virtual router: the instances that stand for it on each node.
type router struct {
	instances []instance
	network   string
	peers     []*node // the assumed nodes that its unicast peers name
}

func (r *router) on(n *node) bool {
	return slices.ContainsFunc(r.instances, func(i instance) bool { return i.node == n })
}

// A link is an interface of a node.
type link struct {
	node   *node
	device string
}

// matchInstances finds the instances that belong together. Their names may differ between nodes, and one id may serve
// on several interfaces, so a common address counts first.
func (t *translation) matchInstances() []*router {
	var routers []*router
	known := map[string][]*router{}
	for _, n := range t.nodes {
		var open []instance
		for _, s := range n.root.all("vrrp_instance") {
			switch first := n.declared[[2]string{"instance", s.arg(1)}]; {
			case first != s:
				t.refuse(s, "line %d has an instance of this name too. If this is the file of another node, import the two as separate files", first.line)
			case !s.opens || s.arg(1) == "":
				t.refuse(s, "it needs a name and a block in braces")
			default:
				open = append(open, instance{s, n})
			}
		}
		all := slices.Clone(open)
		owner := map[*statement]*router{}
		for _, marks := range identities {
			open = slices.DeleteFunc(open, func(i instance) bool {
				for _, mark := range marks(i) {
					if at := slices.IndexFunc(known[mark], func(r *router) bool { return !r.on(n) }); at >= 0 {
						r := known[mark][at]
						r.instances, owner[i.statement] = append(r.instances, i), r
						return true
					}
				}
				return false
			})
		}
		for _, i := range open {
			owner[i.statement] = &router{instances: []instance{i}}
			routers = append(routers, owner[i.statement])
		}
		for _, i := range all {
			for _, marks := range identities {
				for _, mark := range marks(i) {
					known[mark] = append(known[mark], owner[i.statement])
				}
			}
		}
	}
	return routers
}

// identities lists the ways to recognise an instance on another node, the surest first.
var identities = []func(instance) []string{
	func(i instance) []string {
		var marks []string
		for _, s := range addressEntries(i) {
			if a, ok := parseAddress(s.keyword()); ok && !a.Addr().IsLinkLocalUnicast() {
				marks = append(marks, "address "+a.Addr().String())
			}
		}
		return marks
	},
	func(i instance) []string {
		return []string{"both " + i.arg(1) + " " + i.last("virtual_router_id").arg(1)}
	},
	func(i instance) []string {
		return []string{"id " + cmp.Or(i.last("virtual_router_id").arg(1), i.arg(1))}
	},
	func(i instance) []string { return []string{"name " + i.arg(1)} },
}

// network returns the name of the network that an interface is on, and defines it if it is new.
func (t *translation) network(l link) string {
	if t.networks[l] == "" {
		wish := l.device
		if cluster.CheckName(wish) != nil {
			wish = "lan"
		}
		t.networks[l] = t.NewName("network", wish)
		t.Def.Networks = append(t.Def.Networks, cluster.Network{Name: t.networks[l]})
	}
	return t.networks[l]
}

// connect puts a router on a network, and learns the nodes' addresses there from its unicast settings.
func (t *translation) connect(r *router) {
	for _, i := range r.instances {
		r.network = cmp.Or(r.network, t.networks[link{i.node, i.device()}])
	}
	if r.network == "" {
		r.network = t.network(link{r.instances[0].node, r.instances[0].device()})
	}
	owners := map[netip.Addr]*node{}
	for _, i := range r.instances {
		t.networks[link{i.node, i.device()}] = r.network
		t.outcome(i.last("interface"), importer.Object{Class: "network", Name: r.network})
		for _, s := range i.all("unicast_src_ip", "mcast_src_ip") {
			if a, ok := parseAddress(s.arg(1)); !ok {
				t.dropped(s, "this is not an address, so the node's address is left to fill in")
			} else if owners[a.Addr()] != nil && owners[a.Addr()] != i.node {
				t.dropped(s, "another node has this address too, so the node's address is left to fill in")
			} else {
				owners[a.Addr()] = i.node
				t.outcome(s, i.node.object(), t.setAddress(i.node, r.network, a.Addr())...)
			}
		}
	}
	for _, i := range r.instances {
		for _, s := range i.listed("unicast_peer") {
			t.peer(r, s, owners)
		}
	}
}

// listed returns the entries of the blocks with these keywords.
func (s *statement) listed(keywords ...string) []*statement {
	var entries []*statement
	for _, block := range s.all(keywords...) {
		entries = append(entries, block.entries()...)
	}
	return entries
}

func (t *translation) peer(r *router, s *statement, owners map[netip.Addr]*node) {
	a, ok := parseAddress(s.keyword())
	s = s.as("unicast_peer")
	if !ok {
		t.dropped(s, "this is not an address, so the peer's address is left to fill in")
		return
	}
	if owners[a.Addr()] == nil {
		owners[a.Addr()] = t.findPeer(r, a.Addr(), owners)
	}
	if n := owners[a.Addr()]; n != nil {
		t.outcome(s, n.object(), t.setAddress(n, r.network, a.Addr())...)
	} else {
		t.dropped(s, "the files do not tell which node has this address")
	}
}

// findPeer returns the node that has a peer's address, or nil if that is uncertain.
func (t *translation) findPeer(r *router, a netip.Addr, owners map[netip.Addr]*node) *node {
	taken := map[*node]bool{}
	for _, n := range owners {
		taken[n] = true
	}
	var silent []*node // those that do not send to the address
	unknown := 0
	for _, i := range r.instances {
		if taken[i.node] {
			continue
		}
		unknown++
		if !slices.ContainsFunc(i.listed("unicast_peer"), func(s *statement) bool { p, _ := parseAddress(s.keyword()); return p.Addr() == a }) {
			silent = append(silent, i.node)
		}
	}
	if len(silent) == 1 {
		return silent[0]
	}
	// Some administrators give all nodes one list, in which each finds itself too.
	if len(silent) > 1 || unknown > 1 {
		return nil
	}
	var free *node
	for _, n := range t.nodes {
		own, err := netip.ParseAddr(n.addresses[r.network])
		if own == a || free == nil && n.assumed() && !taken[n] && (err != nil || own.Is4() != a.Is4()) {
			free = n
		}
	}
	if free == nil && len(t.nodes) < maxNodes {
		free = t.assumeNode()
	}
	if free != nil && free.assumed() {
		r.peers = append(r.peers, free)
	}
	return free
}

// setAddress gives a node its own address on a network, or says why not.
func (t *translation) setAddress(n *node, network string, a netip.Addr) (remarks []string) {
	switch own := n.addresses[network]; {
	case own == a.String():
		return nil
	case own != "":
		return []string{"a node has one address on each network, and this one keeps " + own}
	case !a.IsGlobalUnicast():
		return []string{"the nodes cannot reach each other on such an address"}
	}
	for _, other := range t.nodes {
		for _, address := range other.addresses {
			if address == a.String() {
				return []string{"node " + other.name + " has this address already"}
			}
		}
	}
	if n.addresses == nil {
		n.addresses = map[string]string{}
	}
	n.addresses[network] = a.String()
	return nil
}

// parseAddress parses an address with an optional prefix length. Without one, keepalived takes the full length.
func parseAddress(text string) (netip.Prefix, bool) {
	if strings.Contains(text, "/") {
		p, err := netip.ParsePrefix(text)
		return p, err == nil
	}
	a, err := netip.ParseAddr(text)
	return netip.PrefixFrom(a, a.BitLen()), err == nil
}
