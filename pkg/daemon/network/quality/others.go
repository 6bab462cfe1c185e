package quality

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const (
	// An answer counts for proofLasts from when it was asked for, because it may be slow to cross the bad link.
	proofLasts = 8 * time.Second
	// Only a few nodes are asked, because they may all probe the same target then.
	leastAsked, mostAsked = 2, 4
)

// other is what another node has last said of its link.
type other struct {
	proof linktable.Tally
	asked lease.Instant
}

// Proof answers a node whose link has lost packets for that many seconds, and makes this one measure closely.
func Proof(t *linktable.Table, network string, seconds int, now lease.Instant) linktable.Tally {
	if !slices.ContainsFunc(t.Networks, func(n linktable.Network) bool { return n.Name == network && len(n.Interfaces) > 0 }) {
		return linktable.Tally{}
	}
	t.Prove(network, now)
	return proof(t, linktable.Key{Network: network}, time.Duration(seconds)*time.Second, now)
}

// proof returns the best tally of that time. It is empty if those ways have begun to lose packets too.
func proof(t *linktable.Table, of linktable.Key, span time.Duration, now lease.Instant) linktable.Tally {
	if t.Best(of, now.Add(-linktable.Calm)).Lossy() {
		return linktable.Tally{}
	}
	return t.Best(of, now.Add(-span)).Tally
}

// Heard takes the Proof of a node that was asked then.
func (l *Link) Heard(node string, proof linktable.Tally, asked lease.Instant) {
	if asked >= l.others[node].asked {
		l.others[node] = other{proof, asked}
	}
}

// cleanAmong returns the nodes that have just shown a better link than the bad one.
func (l *Link) cleanAmong(nodes []string, bad linktable.Tally, now lease.Instant) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		o := l.others[name]
		return now.Sub(o.asked) > proofLasts || !o.proof.Beats(bad)
	})
}

// groupsOn lists the groups that the node holds and that need the network. Concurrent ones have nowhere to go.
func groupsOn(view *state.State, node, network string) (names []string) {
	d := view.Definition
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; !g.Concurrent() && view.Instance(g.Name, node).Held && slices.Contains(d.NetworksOf(g), network) {
			names = append(names, g.Name)
		}
	}
	return names
}

// whomToAsk chooses the nodes to compare with: the standbys of the groups, in the order of their lists.
func whomToAsk(view *state.State, own, network string, groups []string) (nodes []string) {
	d := view.Definition
	add := func(name string, most int) {
		n := view.Node(name)
		if len(nodes) < most && name != own && n != nil && n.Incarnation != 0 && n.Dead == nil && !n.NetworkDown(network) &&
			d.Node(name).Addresses[network] != "" && !slices.Contains(nodes, name) {
			nodes = append(nodes, name)
		}
	}
	for rank := range d.Nodes {
		for _, g := range groups {
			if list := d.Group(g).Nodes; rank < len(list) && view.Node(list[rank]) != nil && view.Node(list[rank]).Up() {
				add(list[rank], mostAsked)
			}
		}
	}
	for _, name := range d.ServingNodes() {
		add(name, leastAsked)
	}
	return nodes
}
