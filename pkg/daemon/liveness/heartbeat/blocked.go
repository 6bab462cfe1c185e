package heartbeat

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Gossip falls back to TCP, and the other heartbeats go on, so nothing else shows a firewall that drops its packets.

const (
	blockedSource = "gossip"
	blockedEvery  = 5 * time.Second
	// blockedAfter leaves package quality the time to report a path that carries nothing at all.
	blockedAfter = 20 * time.Second
	// blockedPerMember is added for each other member, because they are probed in turn, and in a new order each round.
	blockedPerMember = 4 * time.Second
)

type ringMember struct{ network, node string }

// A blockWatch finds the living members from which no packets arrive.
type blockWatch struct {
	own  string
	port int
	// quiet adds up the looks without a new packet, so that a pause of this node accuses nobody.
	quiet   map[ringMember]time.Duration
	packets map[ringMember]uint64
}

func (r *Rings) watchBlocks(ctx context.Context) {
	w := blockWatch{own: r.Name(), port: r.needs.Port}
	for sleep.For(ctx, sleep.UntilTick(blockedEvery)) == nil {
		var all []gossip.Status
		if g := r.Gossip(); g != nil && r.Leader() != "" { // without a leader the log may be wrong about who is alive
			all = g.Status()
		}
		r.Concerns.Raise(blockedSource, w.look(r.View(), all))
	}
}

// look returns one concern for each member that has been quiet for too long on some network.
func (w *blockWatch) look(view *state.State, all []gossip.Status) (list []concern.Concern) {
	quiet, packets, networks := map[ringMember]time.Duration{}, map[ringMember]uint64{}, map[string][]string{}
	limit := blockedAfter + time.Duration(len(view.NodeNames())-1)*blockedPerMember
	for _, s := range all {
		m := ringMember{s.Network, s.Node}
		if packets[m] = s.Packets; s.Packets != w.packets[m] || !w.expects(view, m) {
			continue
		}
		if quiet[m] = w.quiet[m] + blockedEvery; quiet[m] >= limit {
			networks[s.Node] = append(networks[s.Node], s.Network)
		}
	}
	w.quiet, w.packets = quiet, packets
	for _, node := range view.NodeNames() {
		if len(networks[node]) > 0 {
			list = append(list, concern.Of(problem.GossipBlocked.About(node).On(w.own).WithNumber("port", w.port).
				With("networks", strings.Join(networks[node], " and "))))
		}
	}
	return list
}

// expects reports whether packets should arrive from the member. A silent node, a lost network and a broken path have
// their own warnings.
func (w *blockWatch) expects(view *state.State, m ringMember) bool {
	own, other := view.Node(w.own), view.Node(m.node)
	return own.Alive() && other.Alive() && !own.NetworkDown(m.network) && !other.NetworkDown(m.network) &&
		!slices.ContainsFunc(view.Concerns, func(c concern.Raised) bool {
			between := c.Node == w.own && c.Object == m.node || c.Node == m.node && c.Object == w.own
			return between && (c.Code == problem.NoDirectPath.Code || c.Code == problem.PathDown.Code)
		})
}
