package connections

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

const (
	// maxReceived bounds the connections of all addresses that this node keeps for others.
	maxReceived = 5 * limit
	// Clients are notified in batches, because neighbour tables and switches queue only a few packets for an address
	// that is still being resolved.
	portion      = 100
	portionEvery = 2 * time.Millisecond
)

// tries are the times after a takeover at which clients are notified. Packets may be lost, and a client answers at most
// twice a second.
var tries = []time.Duration{0, 200 * time.Millisecond, 800 * time.Millisecond, 2 * time.Second, 4 * time.Second}

// received holds the connections that an address's holder has reported.
type received struct {
	from, run string
	next      uint64 // number of the next message
	conns     map[tcpconn.Conn]bool
}

// serve handles a message from an address's holder.
func (c *Connections) serve(_ context.Context, from string, m message) (answer, error) {
	ip, err := netip.ParseAddr(m.Address)
	if err != nil {
		return answer{}, err
	}
	opened, err := m.Opened.unpack(ip)
	if err != nil {
		return answer{}, err
	}
	closed, err := m.Closed.unpack(ip)
	if err != nil {
		return answer{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.count()
	r := c.received[ip]
	if m.Whole {
		r = &received{from: from, run: m.Run, next: m.Number, conns: map[tcpconn.Conn]bool{}}
		c.received[ip] = r
		c.forgetOthers()
	}
	if r == nil || r.from != from || r.run != m.Run || r.next != m.Number {
		return answer{Again: true}, nil
	}
	r.next++
	for _, conn := range closed {
		delete(r.conns, conn)
	}
	room := maxReceived
	for _, other := range c.received {
		room -= len(other.conns)
	}
	for _, conn := range opened[:min(len(opened), max(room, 0))] {
		r.conns[conn] = true
	}
	return answer{}, nil
}

// count publishes how many connections of other nodes this node knows. The caller holds the lock.
func (c *Connections) count() {
	n := 0
	for _, r := range c.received {
		n += len(r.conns)
	}
	c.needs.Metrics.ConnectionsKnown(n)
}

// forgetOthers drops the lists of addresses that are not defined any more. The caller holds the lock.
func (c *Connections) forgetOthers() {
	d, defined := c.View().Definition, map[netip.Addr]bool{}
	if d != nil && len(c.received) <= len(d.ServiceIPs) && d == c.tidied { // each of hundreds of addresses would ask
		return
	}
	if c.tidied = d; d != nil {
		for i := range d.ServiceIPs {
			if ip, ok := addressOf(c.View(), d.ServiceIPs[i].Name); ok {
				defined[ip] = true
			}
		}
	}
	maps.DeleteFunc(c.received, func(ip netip.Addr, _ *received) bool { return !defined[ip] })
}

// Acquired resets the old connections of a service IP that is on this node now. It does not wait. Nil Connections do
// nothing.
func (c *Connections) Acquired(label string) {
	if c != nil {
		turn := c.moveSeq.Add(1)
		c.Go(func(ctx context.Context) { c.acquired(ctx, label, turn) })
	}
}

func (c *Connections) acquired(ctx context.Context, label string, turn uint64) {
	ip, ok := addressOf(c.View(), label)
	if !ok {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.mu.Lock()
	if c.moves[ip].moveSeq > turn { // it has left again
		c.mu.Unlock()
		return
	}
	c.moves[ip] = move{turn, false}
	r := c.received[ip]
	delete(c.received, ip)
	c.count()
	if r == nil || len(r.conns) == 0 || c.needs.System.SendACKs == nil {
		c.mu.Unlock()
		return
	}
	if stop := c.resets[ip]; stop != nil {
		stop()
	}
	c.resets[ip] = cancel
	c.mu.Unlock()
	c.Log().Info("old connections of clients are being reset", "service_ip", label, "connections", len(r.conns), "node", r.from)
	c.needs.Metrics.ConnectionsReset(len(r.conns))
	c.reset(ctx, label, slices.Collect(maps.Keys(r.conns)))
}

// reset notifies the clients several times, at a rate that the network can handle.
func (c *Connections) reset(ctx context.Context, label string, list []tcpconn.Conn) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	wait := func(d time.Duration) bool {
		timer.Reset(d)
		select {
		case <-ctx.Done():
			return false
		case <-timer.C:
			return true
		}
	}
	send := func(part []tcpconn.Conn, number uint32) bool {
		select {
		case c.pace <- struct{}{}:
		case <-ctx.Done():
			return false
		}
		defer func() { <-c.pace }()
		if err := c.needs.System.SendACKs(part, number); err != nil {
			c.Log().Debug("cannot reset an old connection", "service_ip", label, "error", err)
		}
		return wait(portionEvery)
	}
	began := time.Now()
	for i, at := range tries {
		if !wait(time.Until(began.Add(at))) {
			return
		}
		for _, number := range tcpconn.Numbers(i) {
			for part := range slices.Chunk(list, portion) {
				if !send(part, number) {
					return
				}
			}
		}
	}
}
