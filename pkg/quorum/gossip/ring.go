package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	// retryListen is the pause between two attempts to listen.
	retryListen = time.Second
	// checkMembers is how often a ring checks its members when none is absent and nothing happens.
	checkMembers = 30 * time.Second
	// maxJoins is how many absent members are asked at once.
	maxJoins = 8
)

type counters struct {
	sent, received, foreign, badKey, refused, conflicts, rejoins, udpLost atomic.Uint64
}

// A ring is memberlist on one network.
type ring struct {
	g       *Gossip
	network string
	address netip.AddrPort
	kick    chan struct{} // a member has left, or the membership has changed
	cancel  context.CancelFunc
	done    chan struct{}
	count   counters

	mu    sync.Mutex
	list  *memberlist.Memberlist // nil until it listens
	nodes map[string]*seen       // memberlist's view of other nodes, including removed ones

	warned time.Time // of a message that could not be sent

	stopped bool
}

type seen struct {
	up      bool
	since   time.Time
	rtt     time.Duration
	packets uint64
	address netip.AddrPort
}

func (r *ring) start(ctx context.Context) {
	ctx, r.cancel = context.WithCancel(ctx)
	r.done = make(chan struct{})
	r.nodes = map[string]*seen{}
	r.g.wg.Go(func() {
		defer close(r.done)
		r.run(ctx)
	})
}

// stop stops the ring and waits for it to finish. Its members then count as down.
func (r *ring) stop() {
	r.cancel()
	<-r.done
	r.mu.Lock()
	r.stopped = true // memberlist's goroutines may still call back
	r.mu.Unlock()
	r.publish()
}

func (r *ring) poke() { syncs.Wake(r.kick) }

// run listens, then keeps asking absent members to join.
func (r *ring) run(ctx context.Context) {
	list := r.listen(ctx)
	if list == nil {
		return
	}
	defer list.Shutdown()
	for {
		pause := checkMembers
		if r.rejoin(ctx, list) > 0 {
			pause = r.g.cfg.Timing.Rejoin
		}
		t := time.NewTimer(pause)
		select {
		case <-ctx.Done():
			t.Stop()
			return
		case <-r.kick:
			t.Stop()
		case <-t.C:
		}
	}
}

// listen retries until the network is available.
func (r *ring) listen(ctx context.Context) *memberlist.Memberlist {
	for first := true; ; first = false {
		list, err := r.create(ctx)
		if err == nil {
			r.mu.Lock()
			r.list = list
			r.mu.Unlock()
			if !first {
				r.g.log.Info("gossip listens", "network", r.network, "address", r.address.String())
			}
			return list
		}
		if first {
			r.g.log.Warn("gossip cannot listen; trying again every second", "network", r.network, "address", r.address.String(), "error", err)
		}
		t := time.NewTimer(retryListen)
		select {
		case <-ctx.Done():
			t.Stop()
			return nil
		case <-t.C:
		}
	}
}

func (r *ring) create(ctx context.Context) (*memberlist.Memberlist, error) {
	cfg := &r.g.cfg
	packet, err := cfg.ListenPacket(r.address.String())
	if err != nil {
		return nil, err
	}
	if err := raiseBuffers(packet); err != nil {
		r.g.log.Warn("cannot enlarge the buffers for datagrams", "network", r.network, "error", err)
	}
	stream, err := cfg.Listen(r.address.String())
	if err != nil {
		packet.Close()
		return nil, err
	}
	tr := &transport{ctx: ctx, label: cfg.ClusterUUID, packet: packet, stream: stream, address: r.address, dial: cfg.Dial, count: &r.count,
		got: r.gotPacket}
	tr.start()
	c := memberlist.DefaultLANConfig()
	cfg.Timing.apply(c)
	c.Name, c.Label, c.Keyring = cfg.Node, cfg.ClusterUUID, r.g.keys
	c.Transport = tr
	c.Events, c.Alive, c.Conflict, c.Ping = r, r, r, r
	if cfg.OnMessage != nil {
		c.Delegate = receiver(cfg.OnMessage)
	}
	c.LogOutput, c.Logger = nil, log.New(&lines{log: r.g.log.With("network", r.network), count: &r.count}, "", 0)
	list, err := memberlist.Create(c)
	if err != nil {
		return nil, errors.Join(err, tr.Shutdown())
	}
	return list, nil
}

// rejoin asks the absent members to join, and returns how many there are.
func (r *ring) rejoin(ctx context.Context, list *memberlist.Memberlist) int {
	r.publish()
	absent := r.absent()
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, maxJoins)
	for _, address := range absent {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return 0
		}
		wg.Go(func() {
			r.count.rejoins.Add(1)
			_, _ = list.Join([]string{address}) // events report the outcome, and memberlist logs any errors
			<-slots
		})
	}
	return len(absent)
}

// absent lists the addresses of the members that memberlist does not consider alive.
func (r *ring) absent() []string {
	members := r.g.cfg.Members(r.network)
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []string
	for name, address := range members {
		if s := r.nodes[name]; name == r.g.cfg.Node || s != nil && s.up {
			continue
		}
		if a, err := addrPort(address); err == nil {
			out = append(out, a.String())
		}
	}
	return out
}

// publish turns memberlist's view of the members into events. A removed member is down, although memberlist probes it
// until it falls silent, and a returning member is up.
func (r *ring) publish() {
	members := r.g.cfg.Members(r.network)
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, s := range r.nodes {
		_, member := members[name]
		r.g.events.set(r.network, name, s.up && member && !r.stopped)
		if !s.up && !member {
			delete(r.nodes, name)
		}
	}
}

// set records memberlist's view of a node. NotifyAlive has already refused nodes that were never members.
func (r *ring) set(name string, up bool) {
	if name == r.g.cfg.Node {
		return
	}
	_, member := r.g.cfg.Members(r.network)[name]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	s := r.nodes[name]
	if s == nil {
		s = &seen{}
		r.nodes[name] = s
	}
	if s.up != up {
		s.up, s.since = up, time.Now()
	}
	r.g.events.set(r.network, name, up && member)
	if !up {
		r.poke()
	}
}

// NotifyJoin is called by memberlist when a node is alive.
func (r *ring) NotifyJoin(n *memberlist.Node) {
	r.set(n.Name, true)
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.nodes[n.Name]; s != nil {
		s.address, _ = addrPort(n.Address()) // NotifyAlive has compared it with the member's
	}
}

// gotPacket counts a packet for the member that has sent it. Answers to probes are not enough for that, because
// memberlist does not report late ones.
func (r *ring) gotPacket(from net.Addr) {
	sender, err := addrPort(from.String())
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.nodes {
		if s.address == sender {
			s.packets++
		}
	}
}

// NotifyLeave is called by memberlist when a node is dead or has left.
func (r *ring) NotifyLeave(n *memberlist.Node) { r.set(n.Name, false) }

// NotifyUpdate is not used: nodes carry no data.
func (r *ring) NotifyUpdate(*memberlist.Node) {}

// NotifyAlive refuses any node that is not a member at its configured address.
func (r *ring) NotifyAlive(n *memberlist.Node) error {
	if n.Name == r.g.cfg.Node {
		return nil
	}
	address, ok := r.g.cfg.Members(r.network)[n.Name]
	if !ok {
		r.count.refused.Add(1)
		return fmt.Errorf("node %s does not belong to network %s", n.Name, r.network)
	}
	want, err := addrPort(address)
	if err != nil {
		return err
	}
	if got := n.Address(); got != want.String() {
		r.count.refused.Add(1)
		return fmt.Errorf("node %s must use the address %s on network %s, but it uses %s", n.Name, want, r.network, got)
	}
	return nil
}

// NotifyConflict is called by memberlist when two nodes use the same name.
func (r *ring) NotifyConflict(known, other *memberlist.Node) {
	if r.count.conflicts.Add(1) == 1 {
		r.g.log.Warn("two nodes use the same name for gossip", "network", r.network, "node", known.Name, "address", known.Address(),
			"other", other.Address())
	}
}

// AckPayload is empty.
func (r *ring) AckPayload() []byte { return nil }

// NotifyPingComplete is called when a node has answered our probe.
func (r *ring) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	r.mu.Lock()
	s := r.nodes[n.Name]
	if s != nil {
		s.rtt = rtt
		s.packets++ // address translation may hide the sender from gotPacket
	}
	r.mu.Unlock()
	if s != nil && r.g.cfg.OnHeard != nil {
		r.g.cfg.OnHeard(r.network, n.Name)
	}
}

func (r *ring) isUp(node string) bool {
	_, member := r.g.cfg.Members(r.network)[node]
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.nodes[node]
	return member && s != nil && s.up
}

func (r *ring) status() []Status {
	members := r.g.cfg.Members(r.network)
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []Status
	for name := range members {
		if name == r.g.cfg.Node {
			continue
		}
		st := Status{Network: r.network, Node: name}
		if s := r.nodes[name]; s != nil {
			st.Up, st.Since, st.RTT, st.Packets = s.up, s.since, s.rtt, s.packets
		}
		out = append(out, st)
	}
	return out
}

func (r *ring) counters() Counters {
	c := Counters{Network: r.network, Sent: r.count.sent.Load(), Received: r.count.received.Load(), Foreign: r.count.foreign.Load(),
		BadKey: r.count.badKey.Load(), Refused: r.count.refused.Load(), Conflicts: r.count.conflicts.Load(),
		Rejoins: r.count.rejoins.Load(), UDPLost: r.count.udpLost.Load()}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.list != nil {
		c.Health = r.list.GetHealthScore()
	}
	return c
}

func (r *ring) leave(timeout time.Duration) {
	r.mu.Lock()
	list := r.list
	r.mu.Unlock()
	if list == nil {
		return
	}
	if err := list.Leave(timeout); err != nil {
		r.g.log.Debug("some nodes did not notice that this node leaves", "network", r.network, "error", err)
	}
}

// lines takes memberlist's log, a line a call.
type lines struct {
	log   *slog.Logger
	count *counters
	warn  sync.Once
}

// Write updates the matching counter, if any, and logs the line at debug level.
func (l *lines) Write(b []byte) (int, error) {
	switch {
	case bytes.Contains(b, []byte("unacceptable label")):
		l.count.foreign.Add(1)
	case bytes.Contains(b, []byte("Decrypt packet failed")), bytes.Contains(b, []byte("keys could decrypt")),
		bytes.Contains(b, []byte("is not encrypted")):
		l.count.badKey.Add(1)
	case bytes.Contains(b, []byte("over TCP but UDP probes failed")):
		l.count.udpLost.Add(1)
		l.warn.Do(func() {
			l.log.Warn("a node answers by TCP while its UDP packets get lost; check the network's MTU and filters (logged once)",
				"memberlist", string(bytes.TrimSpace(b)))
		})
	}
	l.log.Debug("memberlist", "line", string(bytes.TrimSpace(b)))
	return len(b), nil
}

// addrPort reads ip:port or ip.
func addrPort(s string) (netip.AddrPort, error) {
	if a, err := netip.ParseAddr(s); err == nil {
		s = net.JoinHostPort(a.String(), DefaultPort)
	}
	a, err := netip.ParseAddrPort(s)
	if err != nil {
		return a, fmt.Errorf("%q is not an address with a port", s)
	}
	// memberlist compares addresses byte by byte.
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()), nil
}
