package loss

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

const (
	// MethodProof asks a node to measure a network closely, and for its best tally there. An older daemon does not know
	// it, and so is never taken for clean.
	MethodProof = "link-proof"
	// An answer counts for proofLasts from when it was asked for, because it may be slow to cross the bad link.
	proofLasts, measureFor = 8 * time.Second, 15 * time.Second
	// Only a few nodes are asked, because they all probe the same target then.
	leastAsked, mostAsked = 2, 4
)

type question struct {
	Network string `json:"network"`
	Rounds  int    `json:"rounds"`
}

// other is what another node has last said of its link.
type other struct {
	proof  tally
	asked  lease.Instant
	asking bool
}

func (w *Watch) serveProof(_ context.Context, _ string, q question) (best tally, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.links[q.Network]
	if l == nil {
		return best, nil
	}
	l.askedUntil = w.Now().Add(measureFor)
	for _, name := range l.Interfaces {
		if t := l.nic(name).history.proof(q.Rounds); t.clean() && t.Sent > best.Sent {
			best = t
		}
	}
	return best, nil
}

// ask asks the nodes for their proofs, without waiting for them.
func (w *Watch) ask(l *link, nodes []string, rounds int) {
	q, began := question{l.Network, rounds}, w.Now()
	for _, name := range nodes {
		if l.others[name] == nil {
			l.others[name] = &other{}
		}
		o := l.others[name]
		if o.asking {
			continue
		}
		o.asking = true
		w.Go(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, proofLasts/2)
			defer cancel()
			proof, err := member.Ask[tally](ctx, w.Member, name, MethodProof, q)
			w.mu.Lock()
			defer w.mu.Unlock()
			if o.asking = false; err == nil {
				o.proof, o.asked = proof, began
			}
		})
	}
}

// cleanAmong returns the nodes that have just shown a better link than the bad one.
func (l *link) cleanAmong(nodes []string, bad tally, now lease.Instant) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		o := l.others[name]
		return o == nil || now.Sub(o.asked) > proofLasts || !o.proof.beats(bad)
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
