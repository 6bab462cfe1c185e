package heartbeat

import (
	"context"
	"net"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
)

// Rings are this node's gossip: one ring for each network on which it has an address.
type Rings struct {
	*member.Member
	needs   RingNeeds
	running atomic.Pointer[gossip.Gossip] // set by the loop
	profile string                        // the timing profile in use; loop goroutine only
	watch   sync.Once                     // starts watchBlocks
}

// RingNeeds lists the dependencies of Rings on the rest of the daemon.
type RingNeeds struct {
	Config      gossip.Config // its Transport is used, if set
	ClusterUUID string
	Port        int

	Keys   Keys
	Groups Groups
	Links  Links
	Prober Prober
}

// Links takes the datagrams of other nodes.
type Links interface{ ReceiveDatagram(packet []byte) }

// A Prober sends datagrams of its own.
type Prober interface {
	UseRings(*gossip.Gossip)
	Receive(packet []byte) (own bool)
}

// Keys provides the keys for gossip. Its methods are called only from the loop.
type Keys interface {
	// GossipKeys returns the keys in force. The first one signs.
	GossipKeys() ([][]byte, error)
	// PostponeRings returns true until the log shows which keys are in force. Keys then starts the rings.
	PostponeRings() bool
}

// Groups announces this node's addresses again, when a node is heard again on a network.
type Groups interface{ AnnounceSoon() }

// NewRings returns a Rings. The rings start with the first definition.
func NewRings(own *member.Member, needs RingNeeds) *Rings { return &Rings{Member: own, needs: needs} }

// Gossip returns the running gossip, or nil if there is none.
func (r *Rings) Gossip() *gossip.Gossip { return r.running.Load() }

// SetKeys puts gossip keys in force, if gossip runs. The first one signs.
func (r *Rings) SetKeys(keys [][]byte) error {
	if g := r.Gossip(); g != nil {
		return g.SetKeys(keys)
	}
	return nil
}

// Send sends a datagram to a node, and reports whether gossip knows a way there.
func (r *Rings) Send(node string, packet []byte) bool {
	g := r.Gossip()
	return g != nil && g.Send(node, packet)
}

// Close stops gossip.
func (r *Rings) Close() {
	if g := r.running.Load(); g != nil {
		g.Close()
	}
}

func (r *Rings) gotEvent(e gossip.Event) {
	now := r.Now()
	r.Detector(func(d *detector.Detector) { d.Hint(e.Node, e.Network, e.Up, now) })
	if e.Up {
		r.needs.Groups.AnnounceSoon()
	}
	r.Log().Debug("gossip", "network", e.Network, "node", e.Node, "up", e.Up)
}

// Reconcile brings the gossip rings into line with the definition: one for each network on which this node has an address.
// Call it only from the loop goroutine.
func (r *Rings) Reconcile(d *cluster.Definition) {
	var rings []gossip.Ring
	if self := d.Node(r.Name()); self != nil {
		for _, w := range d.Networks {
			if a := self.Addresses[w.Name]; a != "" {
				rings = append(rings, gossip.Ring{Network: w.Name, Address: r.address(a)})
			}
		}
	}
	running := r.running.Load()
	if running != nil && r.profile == r.Params().Profile {
		if err := running.SetRings(rings); err != nil {
			r.Log().Warn("change the gossip rings", "error", err)
		}
		running.Refresh()
		return
	}
	if r.needs.Keys.PostponeRings() {
		return
	}
	if running != nil { // a different profile has different timings
		r.running.Store(nil)
		running.Close()
	}
	cfg := r.needs.Config
	cfg.Node, cfg.ClusterUUID, cfg.Rings, cfg.Logger = r.Name(), r.needs.ClusterUUID, rings, r.Log()
	cfg.Members, cfg.OnMessage = r.members, func(packet []byte) {
		if !r.needs.Prober.Receive(packet) {
			r.needs.Links.ReceiveDatagram(packet)
		}
	}
	cfg.OnHeard = func(network, node string) { r.Heard(node, detector.GossipOn(network)) }
	var g *gossip.Gossip
	keys, err := r.needs.Keys.GossipKeys()
	if err != nil {
		r.Log().Error("gossip does not run; heartbeats run on the other paths", "error", err)
		return
	}
	cfg.Key, cfg.OtherKeys = keys[0], keys[1:]
	if cfg.Timing, err = gossip.TimingFor(r.Params().Profile); err == nil {
		g, err = gossip.New(cfg)
	}
	if err != nil {
		r.Log().Warn("gossip does not run; heartbeats run on the other paths", "error", err)
		return
	}
	r.profile = r.Params().Profile
	r.running.Store(g)
	r.needs.Prober.UseRings(g)
	r.watch.Do(func() { r.Go(r.watchBlocks) })
	r.Go(func(context.Context) {
		for e := range g.Events() {
			r.OnLoop(func() { r.gotEvent(e) })
		}
	})
}

func (r *Rings) address(a string) string {
	return net.JoinHostPort(member.PlainAddress(a), strconv.Itoa(r.needs.Port))
}

// members lists the nodes allowed on a network's ring, according to the newest definition.
func (r *Rings) members(network string) map[string]string {
	out := map[string]string{}
	if d := r.View().Definition; d != nil {
		for i := range d.Nodes {
			if a := d.Nodes[i].Addresses[network]; a != "" {
				out[d.Nodes[i].Name] = r.address(a)
			}
		}
	}
	return out
}
