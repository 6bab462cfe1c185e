package connections

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	scanEvery    = time.Second      // between scans of this node's connections
	scanSeldom   = 30 * time.Second // the longest interval between scans, and between messages to a node
	cpuDivisor   = 100              // scans may use 1/cpuDivisor of a processor
	standbys     = 3                // how many of a group's nodes are notified
	releaseLimit = 200 * time.Millisecond
)

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	System  tcpconn.System
	Metrics *metrics.Metrics
}

// Connections tracks the connections of this node's service IPs, and those that other nodes have reported. It is safe
// for concurrent use.
type Connections struct {
	*member.Member
	needs   Needs
	run     string        // identifies this run of the daemon
	moveSeq atomic.Uint64 // number of the newest move
	pace    chan struct{} // held while a batch is sent: a node may take over many addresses at once

	// Accessed only by watch.
	opened     uint64 // the system's Opened at the last scan
	scannedAt  time.Time
	scannedIPs []netip.Addr // the addresses that scan covered
	addresses  []address    // those that the log gives to this node
	listedIn   *state.State // the view that they were taken from

	mu       sync.Mutex // never held during a system query: an acquisition may wait for it
	open     connTable
	streams  map[streamKey]*stream
	moves    map[netip.Addr]move
	resets   map[netip.Addr]context.CancelFunc // in progress
	received map[netip.Addr]*received
	tidied   *cluster.Definition // by which forgetOthers last went
}

// A move is an address's latest arrival at or departure from this node. Its effects may finish after the next move has
// started, so each move has a number.
type move struct {
	moveSeq uint64
	leaving bool // the node is releasing the address, or has released it
}

// New returns a Connections that accepts other nodes' reports of their connections.
func New(own *member.Member, needs Needs) *Connections {
	c := &Connections{Member: own, needs: needs, run: member.NewID(), pace: make(chan struct{}, 1), open: newConnTable(), streams: map[streamKey]*stream{}, moves: map[netip.Addr]move{},
		resets: map[netip.Addr]context.CancelFunc{}, received: map[netip.Addr]*received{}}
	member.Serve(own, rpcConnections, c.serve)
	return c
}

// Start starts scanning this node's connections.
func (c *Connections) Start() {
	if c.needs.System.List != nil {
		c.Go(c.watch)
	}
}

// watch scans while this node has service IPs. The more connections there are, the less often it scans.
func (c *Connections) watch(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		news := c.News()
		view := c.View()
		if held := c.held(view); len(held) > 0 {
			news = nil // the next scan picks up any changes
			took := c.took(func() { c.scanAndReport(held) })
			timer.Reset((min(cpuDivisor*took, scanSeldom) - 1).Truncate(scanEvery) + sleep.UntilTick(scanEvery))
		}
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-news:
		}
	}
}

func (c *Connections) took(f func()) time.Duration {
	if c.needs.System.Took != nil {
		return c.needs.System.Took(f)
	}
	began := time.Now()
	f()
	return time.Since(began)
}

// An address is a service IP that this node has, with the nodes that may take it over next.
type address struct {
	ip   netip.Addr
	next []string
}

// held lists the addresses whose connections other nodes must know.
func (c *Connections) held(view *state.State) []address {
	if view != c.listedIn {
		c.addresses, c.listedIn = addressesOn(view, c.Name()), view
	}
	return slices.DeleteFunc(slices.Clone(c.addresses), func(a address) bool { return c.isLeaving(a.ip) })
}

func addressesOn(view *state.State, node string) (out []address) {
	if view.Definition == nil {
		return nil
	}
	for _, name := range view.GroupNames() {
		g := view.Definition.Group(name)
		if g == nil || len(g.ServiceIPs) == 0 || !view.Instance(name, node).Held {
			continue
		}
		for _, label := range view.Definition.ServiceIPsOn(g, node) {
			if ip, ok := addressOf(view, label); ok {
				if next := successors(view, g, label, node); len(next) > 0 {
					out = append(out, address{ip, next})
				}
			}
		}
	}
	return out
}

// successors returns the nodes that are most likely to have an address next: one in each site first.
func successors(view *state.State, g *cluster.ResourceGroup, label, holder string) []string {
	d := view.Definition
	var first, others []string
	for _, n := range g.Nodes {
		switch {
		case n == holder || !view.Node(n).Up() || !d.MayHave(n, d.ServiceIP(label)):
		case len(d.NodesIn(d.SiteOf(n), first)) == 0:
			first = append(first, n)
		default:
			others = append(others, n)
		}
	}
	return append(first, others...)[:min(len(first)+len(others), standbys)]
}

// addressOf returns the address of a service IP; ok is false if its connections are to be left alone.
func addressOf(view *state.State, label string) (ip netip.Addr, ok bool) {
	if view.Definition == nil {
		return ip, false
	}
	s := view.Definition.ServiceIP(label)
	if s == nil || s.NoConnectionReset {
		return ip, false
	}
	ip, err := netip.ParseAddr(s.Address)
	return ip.Unmap(), err == nil
}

func (c *Connections) isLeaving(ip netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.moves[ip].leaving
}

// scanAndReport scans the connections and updates the other nodes.
func (c *Connections) scanAndReport(held []address) {
	var ips []netip.Addr
	for _, a := range held {
		ips = append(ips, a.ip)
	}
	opened, same := c.sameAsBefore(ips)
	var list []tcpconn.Conn
	if !same {
		var err error
		if list, err = c.needs.System.List(ips); err != nil {
			c.Log().Debug("cannot list the connections of clients", "error", err)
			return
		}
		c.opened, c.scannedAt, c.scannedIPs = opened, time.Now(), ips
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var news changes
	if !same {
		news = c.open.see(ips, list)
	}
	c.tell(slices.DeleteFunc(held, func(a address) bool { return c.moves[a.ip].leaving }), news)
}

// sameAsBefore reports whether a scan would find nothing new. Closed connections do not justify an early scan.
func (c *Connections) sameAsBefore(ips []netip.Addr) (opened uint64, same bool) {
	if c.needs.System.Opened == nil {
		return 0, false
	}
	opened, err := c.needs.System.Opened()
	return opened, err == nil && opened == c.opened && slices.Equal(ips, c.scannedIPs) && time.Since(c.scannedAt) < scanSeldom
}

// Releasing terminates the connections of a service IP that is about to leave this node. The application has already
// stopped, so a client still waiting for an answer would wait for ever. It does nothing on a nil Connections, as on a
// node without a cluster.
func (c *Connections) Releasing(ctx context.Context, label string) {
	if c == nil {
		return
	}
	ip, ok := addressOf(c.View(), label)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, releaseLimit)
	done, moveSeq := make(chan struct{}), c.moveSeq.Add(1)
	c.Go(func(context.Context) {
		defer cancel()
		c.release(ctx, label, ip, moveSeq, done)
	})
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func (c *Connections) release(ctx context.Context, label string, ip netip.Addr, moveSeq uint64, done chan<- struct{}) {
	var open []tcpconn.Conn
	var err error
	if c.needs.System.Close != nil {
		closed := 0
		open, closed, err = c.needs.System.Close(ctx, ip)
		c.needs.Metrics.ConnectionsReset(closed)
		if closed > 0 || err != nil {
			c.Log().Info("connections of clients were reset because the address leaves this node", "service_ip", label, "connections", closed, "error", err)
		}
	}
	close(done)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.moves[ip].moveSeq > moveSeq { // the address is back
		return
	}
	c.moves[ip] = move{moveSeq, true}
	if stop := c.resets[ip]; stop != nil {
		stop()
	}
	if c.needs.System.Close != nil && err == nil { // the next node need not reset those that the application has closed
		c.tellClosed(ip, c.open.leave(ip, open))
	}
	maps.DeleteFunc(c.streams, func(k streamKey, _ *stream) bool { return k.address == ip })
}
