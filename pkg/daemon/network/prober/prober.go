// Package prober sends all packets with which the daemon watches the network, and keeps their results in one table
// (package linktable). It judges nothing.
package prober

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	pingWait = 5 * time.Second
	// connectWait ends before the kernel repeats a lost packet, unless the way is slow.
	connectWait = 900 * time.Millisecond
	// neighbourWait is short, because the answer to another request would count too.
	neighbourWait = 100 * time.Millisecond
)

// A Meter sends single pings. ping.Meter implements it.
type Meter interface {
	// FullSize returns the largest packet for a neighbour, or 0 for a target behind a router.
	FullSize(target netip.Addr) int
	// Ping sends a packet of that size, or a small one for 0. An answer must count even if this process reads it late.
	Ping(ctx context.Context, target netip.Addr, size int, wait time.Duration) (answered bool, err error)
}

// Links connects to an address as the daemon's own links do.
type Links interface {
	DialTCP(ctx context.Context, address string) (net.Conn, error)
}

// Needs lists this package's dependencies on the rest of the daemon. Meter and the functions may be nil.
type Needs struct {
	Links Links
	Meter Meter
	Port  int // of the members
	// Echo pings a target several times. AskNeighbours asks by ARP, and ByPing says that the system cannot.
	Echo          func(ctx context.Context, target netip.Addr, wait time.Duration) (bool, error)
	AskNeighbours func(ctx context.Context, name string, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error)
	ByPing        bool
}

// Senders has, for each interface that has a link, the addresses from which it may probe.
type Senders map[string][]netip.Prefix

// A Side is what this node has on a network.
type Side struct {
	Senders Senders
	Targets []netip.Addr
}

// A Prober is safe for concurrent use.
type Prober struct {
	*member.Member
	needs Needs
	wake  chan struct{}
	rings atomic.Pointer[gossip.Gossip]

	// Only Keep uses these.
	sizes map[netip.Addr]int
	sized lease.Instant

	mu     sync.Mutex
	table  linktable.Table
	sides  map[string]Side
	echoes map[netip.Addr]bool // the targets that have ever answered Needs.Echo
}

// New returns a Prober that returns the others' datagrams. It sends none of its own before Keep.
func New(own *member.Member, needs Needs) *Prober {
	p := &Prober{Member: own, needs: needs, wake: make(chan struct{}, 1), sizes: map[netip.Addr]int{}, echoes: map[netip.Addr]bool{}}
	if needs.ByPing {
		p.needs.AskNeighbours = p.pingNeighbours
	}
	return p
}

// Table lets f use the table. f must not block or call the Prober.
func (p *Prober) Table(f func(t *linktable.Table, now lease.Instant)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.table, p.Now())
}

// RoundTrip calls linktable.Table.RoundTrip.
func (p *Prober) RoundTrip(node string) (took time.Duration, known bool) {
	p.Table(func(t *linktable.Table, now lease.Instant) { took, known = t.RoundTrip(node, now) })
	return took, known
}

// Loses calls linktable.Table.Loses.
func (p *Prober) Loses(node string) (yes bool) {
	p.Table(func(t *linktable.Table, now lease.Instant) { yes = t.Loses(node, now) })
	return yes
}

// Doubt calls linktable.Table.Doubt.
func (p *Prober) Doubt(node string) {
	p.Table(func(t *linktable.Table, now lease.Instant) {
		if t.Doubt(node, now) {
			syncs.Wake(p.wake)
		}
	})
}

// SetSides names this node's interfaces and targets, by network. The caller must not change them afterwards.
func (p *Prober) SetSides(sides map[string]Side) {
	p.Table(func(*linktable.Table, lease.Instant) { p.sides = sides })
}

// Keep sends the probes that are due, until the context ends.
func (p *Prober) Keep(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		case <-timer.C:
		}
		var sides map[string]Side
		p.Table(func(*linktable.Table, lease.Instant) { sides = p.sides })
		networks := p.networks(sides)
		var due []linktable.Probe
		var sent lease.Instant
		var closely bool
		p.Table(func(t *linktable.Table, now lease.Instant) {
			t.Networks, sent = networks, now
			due, closely = t.Due(now)
		})
		for _, probe := range due {
			if probe.Kind == linktable.Echo {
				p.sendEcho(probe.Network, probe.Party, sent, false)
				continue
			}
			p.Go(func(ctx context.Context) {
				if p.exchange(ctx, probe, sides[probe.Network].Senders) {
					p.Table(func(t *linktable.Table, now lease.Instant) { t.Answer(probe.Key, sent, now) })
				}
			})
		}
		if timer.Reset(sleep.UntilTick(linktable.Usually)); closely {
			timer.Reset(linktable.Closely)
		}
	}
}

// exchange sends a probe that the other kernel answers. One that cannot be sent is not answered.
func (p *Prober) exchange(ctx context.Context, probe linktable.Probe, from Senders) (answered bool) {
	switch {
	case probe.Kind == linktable.Connect:
		ctx, cancel := context.WithTimeout(ctx, lease.Allow(connectWait, 1, max(probe.Delay, p.Member.RoundTrip(probe.Party))))
		defer cancel()
		c, err := p.needs.Links.DialTCP(ctx, net.JoinHostPort(probe.To.String(), strconv.Itoa(p.needs.Port)))
		if answered = err == nil; answered {
			_ = c.Close()
		}
	case probe.Kind != linktable.Neighbour && p.needs.Meter != nil:
		answered, _ = p.needs.Meter.Ping(ctx, probe.To, probe.Size, pingWait)
	case probe.Kind == linktable.Neighbour && p.TellsInterfacesApart():
		answered, _ = p.needs.AskNeighbours(ctx, probe.Interface, from[probe.Interface], []netip.Addr{probe.To}, neighbourWait)
	}
	return answered
}

// networks says whom to probe. A silent node and a network without a link are reported elsewhere, so no path is expected then.
func (p *Prober) networks(sides map[string]Side) (list []linktable.Network) {
	view := p.View()
	d, own := view.Definition, view.Node(p.Name())
	if d == nil || d.Node(p.Name()) == nil {
		return nil
	}
	if p.Now().Sub(p.sized) > linktable.Window {
		p.sizes, p.sized = map[netip.Addr]int{}, p.Now()
	}
	for _, w := range d.Networks {
		if d.Node(p.Name()).Addresses[w.Name] == "" {
			continue
		}
		n := linktable.Network{Name: w.Name}
		if !w.Private {
			n.Interfaces, n.Targets = slices.Sorted(maps.Keys(sides[w.Name].Senders)), sides[w.Name].Targets
		}
		for i := range d.Nodes {
			other, st := &d.Nodes[i], view.Node(d.Nodes[i].Name)
			address, err := netip.ParseAddr(member.PlainAddress(other.Addresses[w.Name]))
			if err != nil || other.Name == p.Name() {
				continue
			}
			m := linktable.Member{Name: other.Name, Address: address.Unmap(), Running: st != nil && st.Incarnation != 0 && st.Dead == nil,
				Expected: own.Alive() && st.Alive() && !own.NetworkDown(w.Name) && !st.NetworkDown(w.Name)}
			if m.Expected && !other.Witness && p.needs.Meter != nil { // a witness has no clients
				m.Size = p.fullSize(w.Name, m)
			}
			n.Members = append(n.Members, m)
		}
		list = append(list, n)
	}
	return list
}

// fullSize asks the system seldom, unless large packets are lost: the repair may be a new size.
func (p *Prober) fullSize(network string, m linktable.Member) int {
	_, known := p.sizes[m.Address]
	p.Table(func(t *linktable.Table, _ lease.Instant) {
		known = known && t.Row(linktable.Key{Network: network, Party: m.Name, Kind: linktable.Large}).TooLarge == 0
	})
	if !known {
		p.sizes[m.Address] = p.needs.Meter.FullSize(m.Address)
	}
	return p.sizes[m.Address]
}
