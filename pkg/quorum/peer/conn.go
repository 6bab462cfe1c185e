package peer

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// A tracked connection sits below TLS, because http.Server needs the *tls.Conn itself. The Peer knows it from the end
// of its handshake until it is closed, so that a removed member's connections can be found.
type tracked struct {
	net.Conn
	set   *connSet
	node  string // set once, under set's lock
	shown        // likewise
	once  sync.Once
	err   error
	spoke atomic.Bool // the other end has sent something
}

func (t *tracked) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	if n > 0 && !t.spoke.Load() {
		t.spoke.Store(true)
	}
	return n, err
}

func (t *tracked) Close() error {
	t.once.Do(func() {
		t.set.remove(t)
		tune(t.Conn, briefTimeout)
		t.err = t.Conn.Close()
	})
	return t.err
}

// closeNow closes a connection without the TLS close notification, which waits for locks and the network.
func closeNow(c net.Conn) {
	if t, ok := c.(*tls.Conn); ok {
		t.NetConn().Close()
		return
	}
	c.Close()
}

// PeerOf returns the verified name of the node at the other end of a connection that Dial or a Listener gave; empty for
// others.
func PeerOf(c net.Conn) string {
	t, ok := c.(*tls.Conn)
	if !ok {
		return ""
	}
	if u, ok := t.NetConn().(*tracked); ok {
		u.set.mu.Lock()
		defer u.set.mu.Unlock()
		return u.node
	}
	return ""
}

type connSet struct {
	mu     sync.Mutex
	conns  map[*tracked]struct{}
	closed bool
}

// add adds a raw connection to the set. If the set is closed, it closes the connection and returns nil.
func (s *connSet) add(c net.Conn) *tracked {
	t := &tracked{Conn: c, set: s}
	s.mu.Lock()
	closed := s.closed
	if !closed {
		s.conns[t] = struct{}{}
	}
	s.mu.Unlock()
	if closed {
		c.Close()
		return nil
	}
	return t
}

// shown records the identities that both ends of a connection presented.
type shown struct {
	out         bool   // we dialled
	way         string // where: an address, or viaRelay and a node
	own, theirs uint64 // the numbers of the certificates
	proto       string // empty: still in its handshake
	client      *identity.Client
	cert        *x509.Certificate // of a node at the other end
	turn        uint64            // of the trust under which it was found good (identity.TrustTurn)
	ring        *identity.Keyring // likewise
}

// met records the presented identities.
func (s *connSet) met(t *tracked, v shown) {
	s.mu.Lock()
	t.shown = v
	s.mu.Unlock()
}

// where lists, by node, the connections that have completed their handshake and for which f returns true. f is called
// with the lock held.
func (s *connSet) where(f func(t *tracked) bool) []*tracked {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*tracked
	for t := range s.conns {
		if t.proto != "" && f(t) {
			out = append(out, t)
		}
	}
	slices.SortFunc(out, func(a, b *tracked) int { return strings.Compare(a.node, b.node) })
	return out
}

func (s *connSet) remove(t *tracked) {
	s.mu.Lock()
	delete(s.conns, t)
	s.mu.Unlock()
}

// name records the node that the connection belongs to.
func (s *connSet) name(t *tracked, node string) {
	s.mu.Lock()
	t.node = node
	s.mu.Unlock()
}

// closeWhere closes the connections of the nodes for which gone returns true. Connections without a name are still in
// their handshake.
func (s *connSet) closeWhere(gone func(node string) bool) {
	s.mu.Lock()
	byNode := map[string][]*tracked{}
	for t := range s.conns {
		if t.node != "" {
			byNode[t.node] = append(byNode[t.node], t)
		}
	}
	s.mu.Unlock()
	for node, conns := range byNode {
		if !gone(node) {
			continue
		}
		for _, t := range conns {
			t.Close()
		}
	}
}

// close closes all current and future connections.
func (s *connSet) close() {
	s.mu.Lock()
	s.closed = true
	var all []*tracked
	for t := range s.conns {
		all = append(all, t)
	}
	s.mu.Unlock()
	for _, t := range all {
		t.Close()
	}
}

// A queue is the net.Listener that hands out the connections of one protocol.
type queue struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// queueLen is how many connections may wait to be accepted.
const queueLen = 64

func newQueue(addr net.Addr) *queue {
	return &queue{addr: addr, conns: make(chan net.Conn, queueLen), closed: make(chan struct{})}
}

// put hands out a connection, or closes it if nothing accepts it.
func (q *queue) put(c net.Conn) {
	select {
	case <-q.closed:
		closeNow(c)
		return
	default:
	}
	select {
	case q.conns <- c:
	default:
		closeNow(c)
	}
}

func (q *queue) Accept() (net.Conn, error) {
	select {
	case <-q.closed:
		return nil, net.ErrClosed
	default:
	}
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

// Close unblocks Accept. Connections that were never accepted are closed either here or when the Peer is closed.
func (q *queue) Close() error {
	q.once.Do(func() { close(q.closed) })
	for {
		select {
		case c := <-q.conns:
			closeNow(c)
		default:
			return nil
		}
	}
}

func (q *queue) Addr() net.Addr { return q.addr }
