package heartbeat

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/gossip"
)

// Rings are this node's gossip: one ring for each network on which it has an address.
type Rings struct {
	*member.Member
	needs   RingNeeds
	running atomic.Pointer[gossip.Gossip] // set by the loop
	profile string                        // with whose times it runs; of the loop alone
}

// RingNeeds are what gossip needs of the rest of the daemon.
type RingNeeds struct {
	Config      gossip.Config // Transport of it is used, if set
	ClusterUUID string
	Port        int

	Keys   Keys
	Groups Groups
}

// Keys provides the keys for gossip. Its methods are called only from the loop.
type Keys interface {
	// GossipKeys returns the keys in force. The first one signs.
	GossipKeys() ([][]byte, error)
	// PostponeRings returns true while the log has not said which keys are in force. Keys starts the rings then.
	PostponeRings() bool
}

// Groups announces this node's addresses again, when a node is heard again on a network.
type Groups interface{ AnnounceSoon() }

// NewRings makes them. They run from the first definition on.
func NewRings(own *member.Member, needs RingNeeds) *Rings { return &Rings{Member: own, needs: needs} }

// Gossip is what runs now, nil if nothing does.
func (m *Rings) Gossip() *gossip.Gossip { return m.running.Load() }

// SetKeys puts gossip keys in force, if gossip runs. The first one signs.
func (m *Rings) SetKeys(keys [][]byte) error {
	if g := m.Gossip(); g != nil {
		return g.SetKeys(keys)
	}
	return nil
}

// Close ends gossip.
func (m *Rings) Close() {
	if g := m.running.Load(); g != nil {
		g.Close()
	}
}

func (m *Rings) gotEvent(e gossip.Event) {
	now := m.Now()
	m.Detector(func(d *detector.Detector) { d.Hint(e.Node, e.Network, e.Up, now) })
	if e.Up {
		m.needs.Groups.AnnounceSoon()
	}
	m.Log().Debug("gossip", "network", e.Network, "node", e.Node, "up", e.Up)
}

// Tend makes the gossip rings those of the definition: one for each network on which this node has an address. Of the loop.
func (m *Rings) Reconcile(d *cluster.Definition) {
	var rings []gossip.Ring
	if self := d.Node(m.Name()); self != nil {
		for _, w := range d.Networks {
			if a := self.Addresses[w.Name]; a != "" {
				rings = append(rings, gossip.Ring{Network: w.Name, Address: m.address(a)})
			}
		}
	}
	running := m.running.Load()
	if running != nil && m.profile == m.Params().Profile {
		if err := running.SetRings(rings); err != nil {
			m.Log().Warn("change the gossip rings", "error", err)
		}
		running.Refresh()
		return
	}
	if m.needs.Keys.PostponeRings() {
		return
	}
	if running != nil { // another profile has other times
		m.running.Store(nil)
		running.Close()
	}
	cfg := m.needs.Config
	cfg.Node, cfg.ClusterUUID, cfg.Rings, cfg.Logger = m.Name(), m.needs.ClusterUUID, rings, m.Log()
	cfg.Members = m.members
	cfg.OnHeard = func(network, node string) { m.Heard(node, detector.GossipOn(network)) }
	var g *gossip.Gossip
	keys, err := m.needs.Keys.GossipKeys()
	if err != nil {
		m.Log().Error("gossip does not run; heartbeats run on the other paths", "error", err)
		return
	}
	cfg.Key, cfg.OtherKeys = keys[0], keys[1:]
	if cfg.Timing, err = gossip.TimingFor(m.Params().Profile); err == nil {
		g, err = gossip.New(cfg)
	}
	if err != nil {
		m.Log().Warn("gossip does not run; heartbeats run on the other paths", "error", err)
		return
	}
	m.profile = m.Params().Profile
	m.running.Store(g)
	m.Go(func(context.Context) {
		for e := range g.Events() {
			m.OnLoop(func() { m.gotEvent(e) })
		}
	})
}

func (m *Rings) address(a string) string {
	return net.JoinHostPort(member.PlainAddress(a), strconv.Itoa(m.needs.Port))
}

// members lists who may be on a network's ring, by the newest definition.
func (m *Rings) members(network string) map[string]string {
	out := map[string]string{}
	if d := m.View().Definition; d != nil {
		for i := range d.Nodes {
			if a := d.Nodes[i].Addresses[network]; a != "" {
				out[d.Nodes[i].Name] = m.address(a)
			}
		}
	}
	return out
}
