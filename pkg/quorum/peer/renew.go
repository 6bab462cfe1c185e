package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Handling of void certificates, and of links that are re-established after a renewal.

const (
	// drainLimit is how long calls may continue on a replaced connection. drainLeast allows for a call that has chosen
	// the connection but has not started yet.
	drainLimit = 30 * time.Second
	drainLeast = 100 * time.Millisecond
	// betweenNodes is the pause between closing one node's other connections and the next node's. A leader that
	// reconnects to its followers one at a time never loses a majority of them.
	betweenNodes = 100 * time.Millisecond
)

// refuseVoid makes a TLS configuration reject void certificates.
func (p *Peer) refuseVoid(c *tls.Config) {
	check := c.VerifyConnection
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if err := check(cs); err != nil {
			return err
		}
		// PeerNode cannot be used, because the handshake is not complete yet.
		node, err := identity.NodeOf(cs)
		if err != nil {
			return err
		}
		if p.void(node, cs.PeerCertificates[0]) {
			return fmt.Errorf("refuse node %s: %w", node, identity.ErrRevoked)
		}
		return nil
	}
}

// void reports whether a node's certificate is too old, or has a key that the log does not list for the node.
func (p *Peer) void(node string, c *x509.Certificate) bool {
	return identity.Number(c) < p.cfg.Floor(node) || p.cfg.Identity.CheckKey(node, c) != nil
}

// CheckCertificates ends connections whose certificate is void, has an untrusted CA, or has a key that the log does not
// list. Incoming connections are closed immediately. Outgoing ones are replaced, so that no call is lost when a node
// renews its certificate. Call it after each change of Floor, or of the identity's trusted CAs or known keys. It does
// not wait.
func (p *Peer) CheckCertificates() {
	turn, ring := p.cfg.Identity.TrustTurn(), p.cfg.Identity.Keyring()
	void := func(t *tracked) bool { // under the lock of the connections
		if t.cert != nil && t.ring != ring && p.cfg.Identity.CheckKey(t.node, t.cert) == nil {
			t.ring = ring
		}
		if t.cert != nil && t.turn != turn && p.cfg.Identity.Trusts(t.cert) {
			t.turn = turn
		}
		return t.theirs < p.cfg.Floor(t.node) || t.cert != nil && (t.turn != turn || t.ring != ring)
	}
	for _, t := range p.conns.where(func(t *tracked) bool { return !t.out && void(t) }) {
		t.Close()
	}
	stale := func(t *tracked) bool { return t.out && void(t) }
	if len(p.conns.where(stale)) == 0 || !p.checking.CompareAndSwap(false, true) {
		return // the running check will see this change too
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	p.wg.Go(func() {
		defer p.checking.Store(false)
		p.remake(p.ctx, stale)
	})
}

// CheckClients closes the connections of clients whose certificates are no longer valid. Call it whenever the answers
// of Client change, and also periodically, because certificates expire.
func (p *Peer) CheckClients() {
	// Client is the caller's code, so it must not run under the set's lock.
	for _, t := range p.conns.where(func(t *tracked) bool { return t.client != nil }) {
		if p.goodClient(*t.client) != nil {
			t.Close()
		}
	}
}

// Renewed re-establishes all connections to other nodes after Identity.Renew, so that they present the new certificate.
// Calls waiting on the old connections get their answers; connections of other protocols are closed, one node at a
// time. It returns when no connection with an older certificate is left, or with the context's error.
func (p *Peer) Renewed(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(p.ctx, cancel)
	defer stop()
	number := p.cfg.Identity.Number()
	p.remake(ctx, func(t *tracked) bool { return t.out && t.own < number })
	return ctx.Err()
}

// remake replaces connections until none is stale.
func (p *Peer) remake(ctx context.Context, stale func(*tracked) bool) {
	var drains sync.WaitGroup
	defer drains.Wait()
	begun := map[*tracked]bool{}
	for {
		list := p.conns.where(stale)
		if len(list) == 0 {
			return
		}
		last := ""
		for _, t := range list {
			if begun[t] {
				continue
			}
			begun[t] = true
			if t.proto == ProtoPeer {
				drains.Go(func() { p.replaceLink(ctx, t) })
				continue
			}
			if last != "" && last != t.node && sleep.For(ctx, betweenNodes) != nil {
				return
			}
			last = t.node
			t.Close()
		}
		if sleep.For(ctx, betweenNodes/2) != nil {
			return
		}
	}
}

// replaceLink replaces a link's connection with a new one, and closes the old one once its calls are answered. If the
// node cannot be reached, the old connection is closed anyway and the node is redialled as after any loss.
func (p *Peer) replaceLink(ctx context.Context, t *tracked) {
	p.mu.Lock()
	links := p.linksTo(t.node)
	p.mu.Unlock()
	var l *link
	var old *clientConn
	for _, l = range links {
		l.mu.Lock()
		old = l.up
		l.mu.Unlock()
		if old != nil && trackedOf(old.w.conn) == t {
			break
		}
		old = nil
	}
	if old == nil {
		t.Close() // it leads nowhere any more, or was never taken
		return
	}
	nc, address, err := p.dial(ctx, t.node, ProtoPeer)
	if err == nil {
		var fresh *clientConn
		if fresh, err = l.greet(nc); err == nil {
			fresh.address = address
			if !l.replace(old, fresh) {
				closeNow(nc)
			}
			old.drain(ctx)
		}
	}
	old.fail(errors.New("it was made under a certificate that has been renewed"))
}

// drain waits up to drainLimit for the calls on a connection to be answered.
func (c *clientConn) drain(ctx context.Context) {
	for end := time.Now().Add(drainLimit); sleep.For(ctx, drainLeast) == nil && time.Now().Before(end); {
		c.mu.Lock()
		waiting := len(c.pending)
		c.mu.Unlock()
		if waiting == 0 {
			return
		}
	}
}

func trackedOf(c net.Conn) *tracked {
	if t, ok := c.(*tls.Conn); ok {
		u, _ := t.NetConn().(*tracked)
		return u
	}
	return nil
}

// Refused holds running totals of connections that were refused during the handshake.
type Refused struct {
	Void     uint64 // a certificate that has become void
	Stranger uint64 // a certificate of this cluster whose node is no member
	Client   uint64 // a deleted or expired client certificate, or a node certificate used as a client's or vice versa
	Unknown  uint64 // none, another CA's, expired, or no TLS at all
}

type refusals struct {
	void, stranger, client, unknown atomic.Uint64

	lines rarely
}

// tellEvery limits how often remote peers can cause a log line.
const tellEvery = 10 * time.Second

// rarely rate-limits log lines caused by untrusted peers.
type rarely struct {
	mu   sync.Mutex
	told time.Time
	kept uint64 // lines suppressed since then
}

// tell reports whether another line may be logged, and how many were suppressed since the last one.
func (r *rarely) tell(now time.Time) (kept uint64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.told.IsZero() && now.Sub(r.told) < tellEvery {
		r.kept++
		return 0, false
	}
	kept, r.told, r.kept = r.kept, now, 0
	return kept, true
}

// Refused counts the connections that were refused.
func (p *Peer) Refused() Refused {
	return Refused{Void: p.refused.void.Load(), Stranger: p.refused.stranger.Load(), Client: p.refused.client.Load(), Unknown: p.refused.unknown.Load()}
}

// refuse counts a failed handshake. Holders of a key of this cluster are logged, at most every ten seconds. Port scans,
// which anyone can run, are not.
func (p *Peer) refuse(remote string, err error) {
	r := &p.refused
	switch {
	case errors.Is(err, io.EOF): // it only tested the path, as the other members do regularly
		return
	case errors.Is(err, identity.ErrRevoked):
		r.void.Add(1)
	case errors.Is(err, identity.ErrNotMember):
		r.stranger.Add(1)
	case errors.Is(err, identity.ErrClientVoid), errors.Is(err, identity.ErrOtherKind):
		r.client.Add(1)
	default:
		r.unknown.Add(1)
		p.log.Debug("a connection was refused", "remote", remote, "error", err)
		return
	}
	if kept, ok := r.lines.tell(time.Now()); ok {
		p.log.Warn("a connection was refused", "remote", remote, "error", err, "not_told_before", kept)
	}
}
