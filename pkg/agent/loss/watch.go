// Package loss finds out whether this node's own link to a network loses packets. Loss between two machines does not
// say whose link is bad, so a node is named only if it loses packets to all that it asks, while another node does not.
//
// The package moves no service itself. It names interfaces to package nics, and better nodes to the planner.
package loss

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/nics"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

const (
	every = time.Second // from one round to the next
	// A round that took longer says more about this node's processor than about its link.
	longestRound = 1500 * time.Millisecond
	// A lost probe starts close rounds for glance. More loss keeps them going for closeFor.
	glance, closeFor = 3 * time.Second, 5 * time.Second
	// After that many close rounds in which only probes were lost, as behind a firewall that rations them, the node
	// rests.
	idleRounds, restFor = 30, time.Minute
	gaugeEvery          = 10 * time.Second // between close rounds
)

// NICs knows this node's interfaces. *nics.NICs implements it.
type NICs interface {
	Sides() []nics.Side
	AskOn(ctx context.Context, name string, target netip.Addr, wait time.Duration) (bool, error)
	Avoid(network string, names []string)
}

// A Meter sends single pings. An answer must count even if this process reads it late.
type Meter interface {
	Ping(ctx context.Context, target netip.Addr, size int, wait time.Duration) (answered bool, err error)
}

// Needs lists this package's dependencies on the rest of the daemon. Without a Meter or Traffic nothing is measured.
type Needs struct {
	NICs    NICs
	Voters  Voters
	Meter   Meter
	Port    int // of the members
	Dial    func(ctx context.Context, address string) (net.Conn, error)
	Traffic func(ctx context.Context, name string) (received, sent uint64, err error)
	// HostsVoter reports whether that repository voter runs on this node.
	HostsVoter func(server string) bool
	// Datagrams counts the bytes with which the cluster makes up for lost packets.
	Datagrams func() (received, sent uint64)
}

// A Watch measures this node's links.
type Watch struct {
	*member.Member
	needs Needs

	mu    sync.Mutex // guards the links, but is not held while probes are under way
	links map[string]*link

	handsAt    lease.Instant                 // the next try to give the lead away; only Keep uses it
	standsAt   atomic.Pointer[lease.Instant] // see HoldsBack
	lossyUntil atomic.Int64                  // a lease.Instant; see Lossy
}

// A link is this node's side of one network.
type link struct {
	nics.Side
	nics         map[string]*nic
	parties      map[netip.Addr]*party
	turn, target int

	closeUntil, askedUntil, restUntil, gaugeAt lease.Instant
	harmless                                   int // close rounds since the last late connection

	others  map[string]*other
	verdict verdict
	trial   trial
	advice  advice
}

// A nic is one interface of a link.
type nic struct {
	history    history
	recent     history // the last few rounds, also those without an answer
	gauge      gauge
	burden     burden
	verdict    verdict
	avoidUntil lease.Instant
}

// New returns a Watch that answers the other members.
func New(own *member.Member, needs Needs) *Watch {
	w := &Watch{Member: own, needs: needs, links: map[string]*link{}}
	member.Serve(own, MethodProof, w.serveProof)
	return w
}

// Keep measures until the context ends.
func (w *Watch) Keep(ctx context.Context) {
	if w.needs.Meter == nil || w.needs.Traffic == nil {
		return
	}
	for began := w.Now(); sleep.For(ctx, max(every-w.Now().Sub(began), every/20)) == nil; {
		began = w.Now()
		var all sync.WaitGroup
		for _, l := range w.follow(w.needs.NICs.Sides()) {
			all.Go(func() { w.measure(ctx, l) })
		}
		all.Wait()
		w.yield()
	}
}

// follow returns the links that can be measured. The others lose their findings, but stay on trial.
func (w *Watch) follow(sides []nics.Side) (list []*link) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range sides {
		if w.links[s.Network] == nil {
			w.links[s.Network] = &link{nics: map[string]*nic{}, parties: map[netip.Addr]*party{}, others: map[string]*other{}}
		}
		w.links[s.Network].Side = s
		list = append(list, w.links[s.Network])
	}
	for network, l := range w.links {
		if d := w.View().Definition; d == nil || d.Network(network) == nil {
			delete(w.links, network)
			w.needs.NICs.Avoid(network, nil)
			w.Concerns.Raise(concern.LinkSource(network), nil)
		} else if !slices.Contains(list, l) {
			l.forget()
			w.judge(l)
		}
	}
	return list
}

func (l *link) nic(name string) *nic {
	if l.nics[name] == nil {
		l.nics[name] = &nic{}
	}
	return l.nics[name]
}

func (l *link) forget() {
	for _, n := range l.nics {
		n.history, n.recent = nil, nil
	}
	l.harmless = 0
}

// measure makes one round on a link, and reports what follows from it.
func (w *Watch) measure(ctx context.Context, l *link) {
	w.mu.Lock()
	began := w.Now()
	closely := began < max(l.closeUntil, l.askedUntil)
	list, heard := l.plan(began, closely)
	w.mu.Unlock()

	var connected tally
	var all sync.WaitGroup
	for _, s := range list {
		most := 1
		if closely && !s.learning {
			most = pings
		}
		all.Go(func() { w.send(ctx, s, most) })
	}
	if closely && len(heard) > 0 {
		all.Go(func() { connected = w.connect(ctx, heard) })
	}
	all.Wait()
	stalled := w.Now().Sub(began) > longestRound
	if closely || began >= l.gaugeAt {
		w.readGauges(ctx, l)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if !closely {
		l.forget()
	}
	if !stalled {
		l.take(list, connected, closely, w.Now())
	}
	for _, name := range l.Interfaces {
		if n := l.nic(name); n.burden.bearable(n.recent.mildestLoss(), w.Now()) {
			w.lossyUntil.Store(int64(w.Now().Add(2 * longestRound)))
		}
	}
	w.judge(l)
}

// Lossy reports whether packets between this node and others get lost, but few enough to work on.
func (w *Watch) Lossy() bool { return w.Now() < lease.Instant(w.lossyUntil.Load()) }

func (w *Watch) readGauges(ctx context.Context, l *link) {
	for _, name := range l.Interfaces {
		received, sent, err := w.needs.Traffic(ctx, name)
		ownReceived, ownSent := w.needs.Datagrams()
		w.mu.Lock()
		if g := &l.nic(name).gauge; err == nil {
			g.read(reading{w.Now(), received, sent, ownReceived, ownSent})
		} else {
			w.Log().Debug("cannot read the traffic of an interface", "interface", name, "error", err)
			g.known = false
		}
		w.mu.Unlock()
	}
	l.gaugeAt = w.Now().Add(gaugeEvery)
}

// take records a round, and decides how closely to look next.
func (l *link) take(list []*series, connected tally, closely bool, now lease.Instant) {
	named := l.verdict.named()
	for _, name := range l.Interfaces {
		n, r := l.nic(name), l.collect(name, list)
		named = named || n.verdict.named()
		if r.connects = connected; closely {
			n.history, n.recent = n.history.with(r), append(n.recent.last(leastRounds), r)
		}
		lately := 0
		for _, earlier := range n.history.last(silentAfter) {
			lately += earlier.members.Lost
		}
		switch {
		case r.members.Lost == 0, now < l.restUntil:
		case !closely:
			l.closeUntil = now.Add(glance)
		case lately > 1:
			l.closeUntil = now.Add(closeFor)
		}
	}
	for _, s := range list {
		if s.learning && s.answered() {
			l.party(s.to).byPing = true
		}
	}
	if l.harmless++; connected.Lost > 0 || named {
		l.harmless = 0
	} else if l.harmless >= idleRounds && now < l.closeUntil {
		l.closeUntil, l.restUntil = 0, now.Add(restFor)
	}
}
