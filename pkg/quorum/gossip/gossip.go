package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// DefaultPort is the gossip port, for UDP and TCP, on each cluster network.
const DefaultPort = "6192"

// A Ring is this node's endpoint on one cluster network.
type Ring struct {
	Network string
	// Address is this node's address on the network, as ip:port or as ip alone for DefaultPort.
	Address string
}

// Config configures gossip. All fields except the last group are required.
type Config struct {
	Node        string
	ClusterUUID string
	Key         []byte // 16, 24 or 32 bytes; encrypts outgoing messages
	// OtherKeys are also accepted for decryption during a key change (see SetKeys).
	OtherKeys [][]byte
	Timing    Timing
	Rings     []Ring
	// Members returns the members that have an address on the network (ip:port or ip), and may include this node. It is
	// called often, concurrently and under locks, so it must not block. The map is only read.
	Members func(network string) map[string]string

	// Logger defaults to slog.Default(). memberlist's own output is logged at debug level.
	Logger *slog.Logger
	// OnHeard, if set, is called when a member answers a probe. It must not block.
	OnHeard func(network, node string)
	// OnMessage, if set, takes what another member has given to Send. It must neither block nor keep the message.
	OnMessage func(message []byte)
	// These three functions, if set, replace the real UDP and TCP.
	ListenPacket func(address string) (net.PacketConn, error)
	Listen       func(address string) (net.Listener, error)
	Dial         func(ctx context.Context, address string) (net.Conn, error)
}

// An Event reports that a member has become reachable or unreachable over a network.
type Event struct {
	Network string
	Node    string
	Up      bool
}

// Gossip runs the rings of one node. It is safe for concurrent use.
type Gossip struct {
	cfg    Config
	log    *slog.Logger
	events events
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	keys   *memberlist.Keyring // of all rings

	mu    sync.Mutex
	rings map[string]*ring
	// running lists the rings for Send, which must not wait while one of them stops.
	running atomic.Pointer[[]*ring]
}

// New starts the rings. It does not wait for the network: if it cannot listen on an address, it retries every second.
func New(cfg Config) (*Gossip, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("start gossip: %w", err)
	}
	g := &Gossip{cfg: cfg, log: cfg.Logger.With("component", "gossip"), rings: map[string]*ring{}}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	var err error
	if g.keys, err = memberlist.NewKeyring(cfg.OtherKeys, cfg.Key); err != nil {
		return nil, fmt.Errorf("start gossip: %w", err)
	}
	g.running.Store(new([]*ring))
	g.events.init()
	g.wg.Go(func() { g.events.pump(g.ctx.Done()) })
	if err := g.SetRings(cfg.Rings); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

func (c *Config) complete() error {
	if c.Node == "" || c.ClusterUUID == "" || c.Members == nil || c.Timing.ProbeInterval <= 0 {
		return errors.New("node, cluster uuid, members and timing must be set")
	}
	if n := len(c.Key); n != 16 && n != 24 && n != 32 {
		return fmt.Errorf("the gossip key has %d bytes; it must have 16, 24 or 32", n)
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	marked := net.ListenConfig{Control: host.RaisePriority}
	if c.ListenPacket == nil {
		c.ListenPacket = func(a string) (net.PacketConn, error) { return marked.ListenPacket(context.Background(), "udp", a) }
	}
	if c.Listen == nil {
		c.Listen = func(a string) (net.Listener, error) { return marked.Listen(context.Background(), "tcp", a) }
	}
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, a string) (net.Conn, error) {
			return (&net.Dialer{Control: host.RaisePriority}).DialContext(ctx, "tcp", a)
		}
	}
	return nil
}

// SetRings replaces the set of rings: new rings start, missing ones stop, and a ring whose address has changed
// restarts. If an address is invalid, nothing changes.
func (g *Gossip) SetRings(rings []Ring) error {
	want := map[string]*ring{}
	for _, r := range rings {
		address, err := addrPort(r.Address)
		if err != nil {
			return fmt.Errorf("start gossip on network %s: %w", r.Network, err)
		}
		want[r.Network] = &ring{g: g, network: r.Network, address: address, kick: make(chan struct{}, 1)}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return net.ErrClosed
	}
	for n, r := range g.rings {
		if w := want[n]; w != nil && w.address == r.address {
			delete(want, n)
			continue
		}
		r.stop()
		delete(g.rings, n)
	}
	for n, r := range want {
		g.rings[n] = r
		r.start(g.ctx)
	}
	g.running.Store(new(slices.Collect(maps.Values(g.rings))))
	return nil
}

// SetKeys replaces the keys. The first is used for sending, and all are accepted. It takes effect immediately on all
// rings, without interrupting any. A member that lacks the key merely cannot hear this node. So a new key is first
// added everywhere and then used, and the old one is removed once nobody sends with it.
func (g *Gossip) SetKeys(keys [][]byte) error {
	if len(keys) == 0 {
		return errors.New("change the gossip keys: no key was given")
	}
	for _, k := range keys {
		if err := g.keys.AddKey(k); err != nil {
			return fmt.Errorf("change the gossip keys: %w", err)
		}
	}
	if err := g.keys.UseKey(keys[0]); err != nil {
		return fmt.Errorf("change the gossip keys: %w", err)
	}
	// Remove from the end, because the keyring shifts the following keys in place while others may be reading the list.
	for _, old := range slices.Backward(slices.Clone(g.keys.GetKeys())) {
		if !slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, old) }) {
			if err := g.keys.RemoveKey(old); err != nil {
				return fmt.Errorf("change the gossip keys: %w", err)
			}
		}
	}
	return nil
}

// Refresh signals that the result of Members has changed.
func (g *Gossip) Refresh() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.rings {
		r.poke()
	}
}

// Events returns the channel of changes, which only one goroutine should read. A slow reader gets the newest state of
// each member, not every intermediate step. All members start as down. Close closes the channel.
func (g *Gossip) Events() <-chan Event { return g.events.out }

// A Status is what is known of one member on one network.
type Status struct {
	Network string
	Node    string
	Up      bool
	Since   time.Time     // of the last change; zero if there was none
	RTT     time.Duration // of the last probe that was answered; zero if there was none
	// Packets grows as long as the member's UDP packets arrive. Up does not show that, because probes fall back to TCP.
	Packets uint64
}

// Status lists all members on all networks of this node, in alphabetical order.
func (g *Gossip) Status() []Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	var out []Status
	for _, r := range g.rings {
		out = append(out, r.status()...)
	}
	sort.Slice(out, func(i, j int) bool {
		return out[i].Network < out[j].Network || out[i].Network == out[j].Network && out[i].Node < out[j].Node
	})
	return out
}

// Up reports whether a member is reachable over a network, as far as gossip knows.
func (g *Gossip) Up(network, node string) bool {
	g.mu.Lock()
	r := g.rings[network]
	g.mu.Unlock()
	return r != nil && r.isUp(node)
}

// Counters are running totals of one ring, for metrics.
type Counters struct {
	Network   string
	Sent      uint64 // packets
	Received  uint64 // packets, strangers' included
	Foreign   uint64 // packets and streams of another cluster, by their label
	BadKey    uint64 // packets and streams that our key cannot decrypt
	Refused   uint64 // announcements from non-members, or from the wrong address
	Conflicts uint64 // two nodes use one name
	Rejoins   uint64 // attempts to reach an absent member
	UDPLost   uint64 // a member answers over TCP while its packets are lost, which points to the MTU or a filter
	Health    int    // memberlist's doubt in this node's own health; 0 is best
}

// Counters lists the totals of all rings, by network.
func (g *Gossip) Counters() []Counters {
	g.mu.Lock()
	defer g.mu.Unlock()
	var out []Counters
	for _, r := range g.rings {
		out = append(out, r.counters())
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Network < out[j].Network })
	return out
}

// Leave announces that this node is leaving on purpose, so that the others need not detect it, and waits up to the
// timeout. Call Close afterwards. A node that only restarts its daemon closes without leaving.
func (g *Gossip) Leave(timeout time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var wg sync.WaitGroup
	for _, r := range g.rings {
		wg.Go(func() { r.leave(timeout) })
	}
	wg.Wait()
}

// Close stops all rings and waits for everything that this package started. Some of memberlist's own goroutines exit up
// to a minute later.
func (g *Gossip) Close() error {
	g.mu.Lock()
	g.cancel()
	for _, r := range g.rings {
		r.stop()
	}
	g.mu.Unlock()
	g.wg.Wait()
	return nil
}

// events holds the newest state of each member until the reader takes it.
type events struct {
	mu    sync.Mutex
	queue []key        // changed since the reader saw them, each once
	state map[key]bool // newest
	seen  map[key]bool // as the reader knows it
	wake  chan struct{}
	out   chan Event
}

type key struct{ network, node string }

func (e *events) init() {
	e.state, e.seen = map[key]bool{}, map[key]bool{}
	e.wake, e.out = make(chan struct{}, 1), make(chan Event)
}

// set records a member's state and reports whether it is new. It never blocks.
func (e *events) set(network, node string, up bool) bool {
	k := key{network, node}
	e.mu.Lock()
	changed := e.state[k] != up
	if changed {
		e.state[k] = up
		e.enqueue(k)
	}
	e.mu.Unlock()
	if changed {
		syncs.Wake(e.wake)
	}
	return changed
}

// enqueue must be called with the lock held.
func (e *events) enqueue(k key) {
	if slices.Contains(e.queue, k) {
		return
	}
	e.queue = append(e.queue, k)
}

// next returns the first change that the reader has not seen yet.
func (e *events) next() (Event, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for len(e.queue) > 0 {
		k := e.queue[0]
		e.queue = e.queue[1:]
		up := e.state[k]
		if !up {
			delete(e.state, k)
		}
		if e.seen[k] == up {
			continue
		}
		if e.seen[k] = up; !up {
			delete(e.seen, k)
		}
		return Event{k.network, k.node, up}, true
	}
	return Event{}, false
}

func (e *events) pump(done <-chan struct{}) {
	defer close(e.out)
	for {
		ev, ok := e.next()
		if !ok {
			select {
			case <-e.wake:
				continue
			case <-done:
				return
			}
		}
		select {
		case e.out <- ev:
		case <-done:
			return
		}
	}
}
