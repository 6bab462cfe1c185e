package gossip

import (
	"fmt"
	"time"
)

// Ping sends one packet to a member along the heartbeat path and waits for the answer. It returns an error if none
// arrives in time. It does not affect which members count as alive.
func (g *Gossip) Ping(network, node string) (time.Duration, error) {
	g.mu.Lock()
	r := g.rings[network]
	g.mu.Unlock()
	if r == nil {
		return 0, fmt.Errorf("ping node %s: this node does not use the network %s", node, network)
	}
	address, member := g.cfg.Members(network)[node]
	r.mu.Lock()
	list := r.list
	r.mu.Unlock()
	if !member || list == nil {
		return 0, fmt.Errorf("ping node %s: it has no address on the network %s, or this node does not listen there", node, network)
	}
	to, err := addrPort(address)
	if err != nil {
		return 0, err
	}
	return list.Ping(node, pingTo(to.String()))
}

// pingTo is an address as memberlist wants it.
type pingTo string

func (pingTo) Network() string  { return "udp" }
func (a pingTo) String() string { return string(a) }
