package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer/datagram"
)

// DefaultPort is used for addresses that give none.
const DefaultPort = "6191"

// The protocols, as the handshake names them.
const (
	ProtoRaft  = "holdfast-raft/1"
	ProtoPeer  = "holdfast-peer/1"
	ProtoJoin  = "holdfast-join/1"
	ProtoHTTP2 = "h2"
	ProtoHTTP1 = "http/1.1"
)

// Errors that callers branch on.
var (
	// ErrUnreachable means that a request was not sent, because no connection could be made in time.
	ErrUnreachable = errors.New("the node cannot be reached")
	// ErrLost means that the connection broke while the answer was awaited. The request may have been served.
	ErrLost = errors.New("the connection was lost before the answer came")
	// ErrUnknownMethod means that the other side has no such method: it is starting, or of the last release.
	ErrUnknownMethod = errors.New("the node does not know this call. Its daemon is starting, or has not been upgraded")
	// ErrBusy means that the other side is already handling too many of our requests. The request was not served.
	ErrBusy = errors.New("the node already works on too many requests of this node")
	// ErrTooLarge means that a body does not fit into a frame. The request was not sent.
	ErrTooLarge = errors.New("the message is too large")
	// ErrClosed means that the Peer was closed.
	ErrClosed = errors.New("the connections to other nodes are closed")
)

// A RemoteError is an error returned by the other side's handler.
type RemoteError struct {
	Node, Method, Text string
	Cause              string // the error's code in package problem, if one was sent
}

// Unwrap lets errors.Is find the kind of the handler's error.
func (e *RemoteError) Unwrap() error { return problem.Received(e.Cause, e.Text) }

func (e *RemoteError) Error() string { return fmt.Sprintf("node %s: %s: %s", e.Node, e.Method, e.Text) }

// A Handler serves one method. from is the verified name of the calling node. The handler owns body until it returns,
// and its answer is copied before its goroutine continues. The context is cancelled when the connection closes or the
// caller's own wait expires.
type Handler func(ctx context.Context, from string, body []byte) ([]byte, error)

// Config configures a Peer. Identity and Members are required.
type Config struct {
	Identity *identity.Identity
	// ListenAddrs are host:port or host (DefaultPort).
	ListenAddrs []string
	// Members returns a member's addresses (host:port or host) in order of preference; ok is false for a non-member. It
	// is called often and concurrently, and must not block.
	Members func(node string) (addresses []string, ok bool)
	// Floor returns the lowest valid certificate number for the node (identity.Number). If it is nil, all are valid.
	// The rules for Members apply.
	Floor func(node string) uint64
	// Client returns an error wrapping identity.ErrClientVoid if a client's certificate is not currently valid. If it
	// is nil, all clients are refused. The rules for Members apply.
	Client func(identity.Client) error
	// Logger is slog.Default() if nil.
	Logger *slog.Logger
	// OnHeard, if set, is called for each frame received from a member. It must not block.
	OnHeard func(node string)
	// Join, if set, serves the single request of a node that has no certificate. body is the node's request and remote
	// is its address. The answer is sent back unchanged. The text of an error is sent to an unauthenticated peer.
	Join func(ctx context.Context, remote string, body []byte) ([]byte, error)
	// Image, if set, serves a rescue system that asks for its node's image. It checks the request and writes the image.
	// The text of an error is sent to an unauthenticated peer.
	Image func(ctx context.Context, remote string, body []byte, w io.Writer) error
	// StallTimeout is how long calls may wait without receiving anything before a new connection is made. 0 means 1 s.
	// The measured round trip is added.
	StallTimeout time.Duration
	// Limits returns the waits that follow the tolerance; by default those of the default profile without one. The
	// rules for Members apply.
	Limits func() lease.Limits
	// MoveAfter is how long a connection may be silent before another address of the node is tried in parallel. If that
	// address answers while the connection is still silent, the link switches to it. 0 means a quarter of StallTimeout,
	// and the minimum is 50 ms.
	MoveAfter time.Duration
	// Epoch is the cluster's epoch as this node knows it; 0 means the first. Members in different epochs cannot connect
	// to each other.
	Epoch uint64
	// OnNewerEpoch, if set, is called when a member reports a newer epoch than this node's. It may take as long as
	// writing a small file.
	OnNewerEpoch func(node string, epoch uint64)
	// Source, if set, returns the local address for connections to an address, or the zero Addr to let the system
	// choose. It must not return an address that moves, because a connection dies when its local address leaves the
	// machine.
	Source func(address string) netip.Addr
	// Ways, if set, measures the ways, and also carries the quick calls while they lose packets.
	Ways Ways
	// Dial and Listen, if set, are used instead of TCP.
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	Listen func(address string) (net.Listener, error)
}

// A Peer is one node's end of all links to other nodes. It is safe for concurrent use.
type Peer struct {
	cfg    Config
	node   string
	log    *slog.Logger
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	server    *tls.Config
	conns     connSet
	workers   workers
	calls     sync.Pool
	gate      gate
	joins     bucket
	joining   atomic.Int32
	images    atomic.Int32
	refused   refusals
	joinLines rarely
	relays    relays
	lines     lines
	trips     roundTrips
	datagrams *datagram.Calls
	began     time.Time
	frameAt   atomic.Int64 // how long after began a connection last brought a frame

	datagramsIn, datagramsOut atomic.Uint64 // bytes

	checking   atomic.Bool // CheckCertificates is running
	otherCA    sync.Once   // logs a node with another CA's certificate once
	handlers   atomic.Pointer[map[string]method]
	quick      atomic.Pointer[map[string]bool] // methods
	insistent  atomic.Pointer[[]string]
	mu         sync.Mutex // guards what follows
	closed     bool
	listeners  []net.Listener
	queues     map[string]*queue
	links      map[string]*link
	quickLinks map[string]*link
	good       map[string]string    // node -> address that worked last, or other way
	datagramAt map[string]time.Time // node -> when it was last heard by datagram
}

// New listens and starts serving. If the machine does not currently have an address (its interface is down), New
// retries it every second. Any other failure to listen is an error.
func New(cfg Config) (*Peer, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	cfg.StallTimeout = cmp.Or(cfg.StallTimeout, time.Second)
	if cfg.Limits == nil {
		plain, _ := lease.Profile("")
		cfg.Limits = plain.Limits
	}
	if cfg.MoveAfter == 0 {
		cfg.MoveAfter = cfg.StallTimeout / ticks
	}
	cfg.MoveAfter = max(cfg.MoveAfter, 50*time.Millisecond)
	if cfg.Dial == nil {
		cfg.Dial = dialTCP
		if cfg.Source != nil {
			cfg.Dial = Dialer(cfg.Source)
		}
	}
	if cfg.Listen == nil {
		cfg.Listen = listenTCP
	}
	p := &Peer{cfg: cfg, node: cfg.Identity.Node, log: cfg.Logger.With("component", "peer"), conns: connSet{conns: map[*tracked]struct{}{}},
		queues: map[string]*queue{}, links: map[string]*link{}, quickLinks: map[string]*link{}, good: map[string]string{},
		datagramAt: map[string]time.Time{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if p.cfg.Floor == nil {
		p.cfg.Floor = func(string) uint64 { return 0 }
	}
	if p.cfg.Ways == nil {
		p.cfg.Ways = noWays{}
	}
	if p.cfg.OnHeard == nil {
		p.cfg.OnHeard = func(string) {}
	}
	p.began, p.datagrams = time.Now(), datagram.New(p.node, p.epoch(), datagramMember{p})
	p.workers = workers{jobs: make(chan job), quit: p.ctx.Done()}
	p.trips = roundTrips{slow: map[string]sample{}, probing: map[string]bool{}}
	p.calls.New = newCall
	p.handlers.Store(&map[string]method{})
	p.quick.Store(&map[string]bool{})
	p.server = p.serverTLS()
	for _, a := range cfg.ListenAddrs {
		if err := p.listen(withPort(a)); err != nil {
			p.Close()
			return nil, err
		}
	}
	return p, nil
}

func (p *Peer) listen(address string) error {
	l, err := p.cfg.Listen(address)
	switch {
	case err == nil:
		p.serve(l)
		return nil
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		p.log.Warn("this machine does not have the address to listen on yet; trying again every second", "address", address)
		p.wg.Go(func() { p.listenLater(address) })
		return nil
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("listen for other nodes on %s: the port is in use by another process: stop it, or choose another port: %w", address, err)
	}
	return fmt.Errorf("listen for other nodes on %s: %w", address, err)
}

func (p *Peer) listenLater(address string) {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-t.C:
		}
		if l, err := p.cfg.Listen(address); err == nil {
			p.log.Info("listening", "address", address)
			p.serve(l)
			return
		}
	}
}

// serve accepts connections on l until the Peer is closed.
func (p *Peer) serve(l net.Listener) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		l.Close()
		return
	}
	p.listeners = append(p.listeners, l)
	p.wg.Go(func() { p.accept(l) })
}

// Addrs returns the addresses that the Peer listens on now.
func (p *Peer) Addrs() []net.Addr {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []net.Addr
	for _, l := range p.listeners {
		out = append(out, l.Addr())
	}
	return out
}

// Listener returns the listener for one protocol: ProtoRaft, ProtoBulk, or ProtoHTTP2 and ProtoHTTP1, which share a
// listener. Connections that arrive before the first call are closed. The connections are of type *tls.Conn, and PeerOf
// returns their node. API connections come from clients, which identity.ClientOf identifies.
func (p *Peer) Listener(proto string) net.Listener {
	if proto == ProtoHTTP1 {
		proto = ProtoHTTP2
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.queues[proto]
	if q == nil {
		var addr net.Addr = &net.TCPAddr{}
		if len(p.listeners) > 0 {
			addr = p.listeners[0].Addr()
		}
		q = newQueue(addr)
		p.queues[proto] = q
		if p.closed {
			q.Close()
		}
	}
	return q
}

// CheckMembers closes the connections of nodes that are no longer members. Call it after each membership change.
func (p *Peer) CheckMembers() {
	gone := func(node string) bool { return !p.member(node) }
	p.mu.Lock()
	var ended []*link
	for _, links := range []map[string]*link{p.links, p.quickLinks} {
		for node, l := range links {
			if gone(node) {
				ended = append(ended, l)
				delete(links, node)
				delete(p.good, node)
			}
		}
	}
	p.mu.Unlock()
	for _, l := range ended {
		l.end(fmt.Errorf("node %s: %w", l.node, identity.ErrNotMember))
	}
	p.conns.closeWhere(gone)
}

// Drop closes the connections to and from a member that has moved, because traffic to its old address is lost.
func (p *Peer) Drop(node string) {
	p.mu.Lock()
	ended := p.linksTo(node)
	delete(p.links, node)
	delete(p.quickLinks, node)
	delete(p.good, node)
	p.mu.Unlock()
	for _, l := range ended {
		l.end(fmt.Errorf("node %s: %w: it has moved", node, ErrLost))
	}
	p.conns.closeWhere(func(n string) bool { return n == node })
}

// linksTo must be called with the lock held.
func (p *Peer) linksTo(node string) []*link {
	var out []*link
	for _, links := range []map[string]*link{p.links, p.quickLinks} {
		if l := links[node]; l != nil {
			out = append(out, l)
		}
	}
	return out
}

func (p *Peer) member(node string) bool {
	_, ok := p.cfg.Members(node)
	return ok
}

func (p *Peer) heard(node string) {
	p.frameAt.Store(int64(time.Since(p.began)))
	p.cfg.OnHeard(node)
}

// Close closes all links and waits for everything that the Peer has started, including handlers.
func (p *Peer) Close() error {
	p.mu.Lock()
	p.closed = true
	listeners, queues := p.listeners, maps.Clone(p.queues) // Listener may still add a queue, which it closes itself
	var links []*link
	for _, all := range []map[string]*link{p.links, p.quickLinks} {
		links = slices.AppendSeq(links, maps.Values(all))
	}
	p.listeners, p.links, p.quickLinks = nil, nil, nil
	p.mu.Unlock()
	p.cancel()
	var errs []error
	for _, l := range listeners {
		errs = append(errs, l.Close())
	}
	for _, q := range queues {
		q.Close()
	}
	for _, l := range links {
		l.end(ErrClosed)
	}
	p.conns.close()
	p.wg.Wait()
	p.workers.wg.Wait()
	return errors.Join(errs...)
}

// withPort completes an address.
func withPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(trimBrackets(address), DefaultPort)
}

func trimBrackets(host string) string {
	if n := len(host); n > 2 && host[0] == '[' && host[n-1] == ']' {
		return host[1 : n-1]
	}
	return host
}
