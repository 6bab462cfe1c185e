package peer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// slowFrom is the shortest round trip that counts. The limits for a quick network allow for less.
const slowFrom = 50 * time.Millisecond

// roundTrips times connections, for the nodes of which Ways knows nothing: the repository voter, and those
// that no datagram reaches. A slow way is measured again at once, so a single pause is forgotten with the next answer. It is
// safe for concurrent use.
type roundTrips struct {
	mu      sync.Mutex
	slow    map[string]sample
	probing map[string]bool // nodes to which a connection attempt is being timed
}

type sample struct {
	took time.Duration
	at   time.Time
}

// record notes a round trip that has just ended, and reports whether it was slow.
func (r *roundTrips) record(node string, took time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if took < slowFrom {
		delete(r.slow, node)
		return false
	}
	r.slow[node] = sample{took, time.Now()}
	return true
}

// slowNodes lists the nodes that were slow when they were last measured.
func (r *roundTrips) slowNodes() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.slow))
}

// setProbing reports whether it has changed anything.
func (r *roundTrips) setProbing(node string, on bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.probing[node]
	r.probing[node] = on
	return was != on
}

// RoundTrip returns the measured round trip to a slow node. It is 0 for a quick node, and for one that has stopped
// answering.
func (p *Peer) RoundTrip(node string) time.Duration {
	if took, known := p.cfg.Ways.RoundTrip(node); known { // a connection's answers may have waited for lost packets
		return min(took, p.cfg.Limits().Answer)
	}
	p.trips.mu.Lock()
	defer p.trips.mu.Unlock()
	s, ok := p.trips.slow[node]
	if !ok || time.Since(s.at) > lease.Allow(time.Second, lease.DialTrips, s.took) {
		return 0
	}
	return min(s.took, p.cfg.Limits().Answer)
}

// allow lengthens a limit for that many round trips to the node, and for lost packets.
func (p *Peer) allow(limit time.Duration, trips int, node string) time.Duration {
	if p.ByDatagram(node) {
		limit += lease.LossPatience
	}
	return lease.Allow(limit, trips, p.RoundTrip(node))
}

// admitLimit returns the time for the handshake of a caller that is not known yet, and so may be the slowest node.
func admitLimit(p *Peer) time.Duration {
	least := max(handshakeTimeout, 2*p.cfg.Limits().Answer)
	limit := least
	for _, node := range p.trips.slowNodes() {
		limit = max(limit, p.allow(least, lease.HandshakeTrips, node))
	}
	return limit
}

// timeConnect finds out in the background whether an address that did not answer in time is only slow. It takes the
// quicker of two attempts, because the first may have waited for the end of a cut.
func timeConnect(p *Peer, node, address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || !p.trips.setProbing(node, true) {
		return
	}
	p.wg.Go(func() {
		defer p.trips.setProbing(node, false)
		best := p.cfg.Limits().Answer
		for range 2 {
			began := time.Now()
			ctx, cancel := context.WithTimeout(p.ctx, p.cfg.Limits().Answer)
			c, err := p.cfg.Dial(ctx, address)
			cancel()
			if err != nil {
				return
			}
			c.Close()
			best = min(best, time.Since(began))
		}
		p.trips.record(node, best)
	})
}

// ping asks the other side's reader for a sign of life, unless it owes one already.
func (c *clientConn) ping() {
	c.mu.Lock()
	owed := !c.pingedAt.IsZero()
	if !owed {
		c.pingedAt = time.Now()
	}
	c.mu.Unlock()
	if owed {
		return
	}
	if err := send(&c.w, kindPing, 0, 0, "", ""); err != nil {
		c.fail(err)
	}
}

// gotPong takes the answer to ping. Only a quick link measures, because there a ping waits behind no large message.
func (c *clientConn) gotPong() {
	c.mu.Lock()
	sent := c.pingedAt
	c.pingedAt = time.Time{}
	c.mu.Unlock()
	if c.l.quick && !sent.IsZero() && c.l.p.trips.record(c.l.node, time.Since(sent)) {
		c.ping()
	}
}
