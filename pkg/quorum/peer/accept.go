package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// handshakeTimeout limits how long an unauthenticated peer can hold a connection open; see admitLimit.
	handshakeTimeout = 3 * time.Second
	// Limits on concurrent handshakes, per host and in total. Higher limits let an honest handshake keep its place
	// longer during a connection flood: at 2,000 connections a second, 16 places lost every second honest handshake,
	// and 64 places one in sixteen.
	maxHandshakesHost = 64
	maxHandshakes     = 1024
)

// serverTLS returns the listener's configuration. Member protocols need a member's certificate, the API (for tools)
// needs a client's, and joins and epoch queries need none. A node left behind by a forced configuration must learn of
// it even if it is no longer a member or has a void certificate. Otherwise two such nodes could form a majority of the
// old configuration and never find out.
func (p *Peer) serverTLS() *tls.Config {
	members := p.cfg.Identity.ServerTLS(p.member)
	p.refuseVoid(members)
	members.NextProtos = []string{p.named(ProtoPeer), p.named(ProtoRaft), p.named(protoRelay), p.named(ProtoBulk)}
	// The API carries no grants, votes or log entries, and we cannot choose the names of its protocols.
	clients := p.cfg.Identity.ClientDoorTLS(p.goodClient)
	clients.NextProtos = []string{ProtoHTTP2, ProtoHTTP1}
	join := p.cfg.Identity.JoinServerTLS()
	join.NextProtos = []string{ProtoJoin}
	image := p.cfg.Identity.JoinServerTLS()
	image.NextProtos = []string{ProtoImage}
	epoch := p.cfg.Identity.JoinServerTLS()
	epoch.NextProtos = []string{protoEpoch}
	c := members.Clone()
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if p.cfg.Join != nil && len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == ProtoJoin {
			return join, nil
		}
		if p.cfg.Image != nil && len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == ProtoImage {
			return image, nil
		}
		if len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == protoEpoch {
			return epoch, nil
		}
		if onlyHTTP(hello.SupportedProtos) {
			return clients, nil
		}
		return members, nil
	}
	return c
}

func onlyHTTP(protos []string) bool {
	for _, x := range protos {
		if x != ProtoHTTP1 && x != ProtoHTTP2 {
			return false
		}
	}
	return len(protos) > 0
}

// goodClient returns an error if the client must be refused.
func (p *Peer) goodClient(c identity.Client) error {
	if p.cfg.Client == nil {
		return identity.ErrClientVoid
	}
	return p.cfg.Client(c)
}

func (p *Peer) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			if p.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			// Most likely the process is out of descriptors. Pending connections are served once some are free again.
			p.log.Error("cannot accept a connection", "address", l.Addr().String(), "error", err)
			if sleep.For(p.ctx, 100*time.Millisecond) != nil {
				return
			}
			continue
		}
		t := p.conns.add(c)
		if t == nil {
			return
		}
		if ends := p.gate.enter(t, hostOf(c.RemoteAddr())); ends != nil {
			ends.Close()
		}
		p.wg.Go(func() { p.admit(t) })
	}
}

// admit performs the handshake and dispatches the connection.
func (p *Peer) admit(t *tracked) {
	own, turn, ring := p.cfg.Identity.Number(), p.cfg.Identity.TrustTurn(), p.cfg.Identity.Keyring()
	c := tls.Server(t, p.server)
	c.SetDeadline(time.Now().Add(admitLimit(p)))
	err := p.shake(c)
	p.gate.leave(t)
	if err != nil {
		p.refuse(t.RemoteAddr().String(), err)
		t.Close()
		return
	}
	state := c.ConnectionState()
	if state.NegotiatedProtocol == ProtoJoin {
		p.serveJoin(c)
		return
	}
	if state.NegotiatedProtocol == ProtoImage {
		p.serveImage(c)
		return
	}
	if state.NegotiatedProtocol == protoEpoch {
		p.tellEpoch(c)
		return
	}
	if proto := state.NegotiatedProtocol; proto == ProtoHTTP2 || proto == ProtoHTTP1 {
		p.admitClient(c, t, state)
		return
	}
	node, err := identity.PeerNode(state)
	if err != nil {
		t.Close()
		return
	}
	c.SetDeadline(time.Time{})
	p.conns.name(t, node)
	p.conns.met(t, shown{own: own, theirs: identity.PeerNumber(state), proto: unnamed(state.NegotiatedProtocol),
		cert: state.PeerCertificates[0], turn: turn, ring: ring})
	// The node may have been removed, or its certificate voided, during the handshake. From here on CheckMembers and
	// CheckCertificates find the connection.
	if !p.member(node) || p.void(node, state.PeerCertificates[0]) {
		t.Close()
		return
	}
	switch unnamed(state.NegotiatedProtocol) {
	case ProtoPeer:
		p.callBack(node)
		p.serveCalls(c, node)
	case ProtoRaft:
		p.hand(c, ProtoRaft)
	case ProtoBulk:
		allowPauses(c)
		p.hand(c, ProtoBulk)
	case protoRelay:
		p.serveRelay(c, node)
	default:
		t.Close()
	}
}

// shake performs the handshake. The input is untrusted, so a fault costs only this connection and not the daemon.
func (p *Peer) shake(c *tls.Conn) (err error) {
	defer func() {
		if fault := recover(); fault != nil {
			p.log.Error("a fault in a TLS handshake; the connection is closed. Please report it", "remote", c.RemoteAddr().String(), "fault", fault,
				"stack", string(debug.Stack()))
			err = fmt.Errorf("a fault in the handshake: %v", fault)
		}
	}()
	return c.HandshakeContext(p.ctx)
}

// admitClient passes a client's connection to the API. The connection has no node name, so operations on nodes never
// affect it.
func (p *Peer) admitClient(c *tls.Conn, t *tracked, state tls.ConnectionState) {
	client, err := identity.ClientOf(state)
	if err != nil {
		t.Close()
		return
	}
	c.SetDeadline(time.Time{})
	clearPriority(t.Conn)
	tune(t.Conn, briefTimeout)
	p.conns.met(t, shown{proto: ProtoHTTP2, client: &client})
	if p.goodClient(client) != nil { // the client was deleted during the handshake; from here on CheckClients finds the connection
		t.Close()
		return
	}
	p.hand(c, ProtoHTTP2)
}

func (p *Peer) hand(c net.Conn, proto string) {
	p.mu.Lock()
	q := p.queues[proto]
	p.mu.Unlock()
	if q == nil {
		closeNow(c)
		return
	}
	q.put(c)
}

func hostOf(a net.Addr) string {
	if a == nil {
		return ""
	}
	if h, _, err := net.SplitHostPort(a.String()); err == nil {
		return h
	}
	return a.String()
}

// A gate limits concurrent handshakes, per host and in total. When it is full, it evicts the oldest silent handshake,
// or else the oldest: an honest peer speaks immediately and takes milliseconds. So silent connections from a member's
// own address cannot lock its daemon out.
type gate struct {
	mu      sync.Mutex
	waiting []waiting // oldest first
}

type waiting struct {
	conn *tracked
	host string
}

// enter admits a connection and returns the one that it evicts, or nil if there was room.
func (g *gate) enter(t *tracked, host string) (ends *tracked) {
	g.mu.Lock()
	defer g.mu.Unlock()
	ofHost := func(w waiting) bool { return w.host == host }
	same := 0
	for _, w := range g.waiting {
		if ofHost(w) {
			same++
		}
	}
	switch {
	case same >= maxHandshakesHost:
		ends = g.giveUp(ofHost)
	case len(g.waiting) >= maxHandshakes:
		ends = g.giveUp(func(waiting) bool { return true })
	}
	g.waiting = append(g.waiting, waiting{t, host})
	return ends
}

// giveUp removes one of the waiting connections for which among returns true. There must be at least one.
func (g *gate) giveUp(among func(waiting) bool) *tracked {
	i := slices.IndexFunc(g.waiting, func(w waiting) bool { return among(w) && !w.conn.spoke.Load() })
	if i < 0 {
		i = slices.IndexFunc(g.waiting, among)
	}
	t := g.waiting[i].conn
	g.waiting = slices.Delete(g.waiting, i, i+1)
	return t
}

func (g *gate) leave(t *tracked) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = slices.DeleteFunc(g.waiting, func(w waiting) bool { return w.conn == t })
}

// A method is a registered handler.
type method struct {
	serve  Handler
	inline bool
}

// Handle registers the handler for a method. Handlers run in their own goroutines and may block. A second registration
// replaces the first.
func (p *Peer) Handle(name string, h Handler) { p.register(name, method{serve: h}) }

// HandleInline registers a handler that never blocks. It runs in the connection's reader goroutine, which is cheap but
// delays everything else on the connection. Its context is cancelled only when the connection closes.
func (p *Peer) HandleInline(name string, h Handler) { p.register(name, method{serve: h, inline: true}) }

func (p *Peer) register(name string, m method) {
	if name == "" || len(name) > maxMethod {
		panic("peer: method name " + name + " is empty or too long")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	old := *p.handlers.Load()
	next := make(map[string]method, len(old)+1)
	maps.Copy(next, old)
	next[name] = m
	p.handlers.Store(&next)
}

// workers is a pool of goroutines that serve requests one after another, so that a steady stream of requests starts no
// new goroutines.
type workers struct {
	jobs chan job
	quit <-chan struct{}
	wg   sync.WaitGroup
}

// idleWorker is how long a worker waits for its next request.
const idleWorker = 10 * time.Second

func (w *workers) run(j job) {
	select {
	case w.jobs <- j:
	default:
		w.wg.Go(func() { w.work(j) })
	}
}

func (w *workers) work(j job) {
	idle := time.NewTimer(idleWorker)
	defer idle.Stop()
	for {
		j.do()
		j = job{}
		idle.Reset(idleWorker)
		select {
		case j = <-w.jobs:
		case <-idle.C:
			return
		case <-w.quit:
			return
		}
	}
}

// A job is one request to be served on a worker.
type job struct {
	conn *serverConn
	h    Handler
	id   uint32
	wait time.Duration
	body *[]byte // from bodies
}

var bodies = sync.Pool{New: func() any { return new([]byte) }}

func (j job) do() {
	ctx, cancel := j.conn.ctx, context.CancelFunc(nil)
	if j.wait > 0 {
		ctx, cancel = context.WithTimeout(ctx, j.wait)
		defer cancel()
	}
	answer, err := j.h(ctx, j.conn.node, *j.body)
	j.conn.reply(j.id, answer, err)
	if cap(*j.body) <= keepSize {
		bodies.Put(j.body)
	}
	j.conn.inWork.Add(-1)
}
