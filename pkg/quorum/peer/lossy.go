package peer

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer/datagram"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// While the way to a node loses packets, a quick call that is overdue is also sent by datagram, and the first answer counts.

const (
	overdue = 50 * time.Millisecond
	// bridgeFor is how long datagrams stand in when no connection brings anything. Such a node gets no large entry
	// of the log, so it should lose its lease.
	bridgeFor = time.Minute
	// mostInsistent bounds the request of an insistent call. A larger one is not quick, because lease requests would wait behind it.
	mostInsistent = 8 << 10
)

// Ways knows what single packets have shown of the ways to the members, and carries datagrams. Its methods are called
// concurrently, and must not block.
type Ways interface {
	// Loses reports whether the way to a node loses packets, but is neither cut nor too bad to work on.
	Loses(node string) bool
	// RoundTrip returns the round trip to a slow node, and 0 for a quick one.
	RoundTrip(node string) (took time.Duration, known bool)
	// Doubt says that an answer of the node is overdue, so that both are measured closely.
	Doubt(node string)
	// Send encrypts a packet, sends it to the node's ReceiveDatagram, and reports whether it knew a way there.
	Send(node string, packet []byte) bool
}

// noWays stands in where only connections are used.
type noWays struct{}

func (noWays) Loses(string) bool                      { return false }
func (noWays) RoundTrip(string) (time.Duration, bool) { return 0, false }
func (noWays) Doubt(string)                           {}
func (noWays) Send(string, []byte) bool               { return false }

// ReceiveDatagram takes what another node's Ways have sent. It does not block.
func (p *Peer) ReceiveDatagram(packet []byte) {
	p.datagramsIn.Add(uint64(len(packet)))
	if err := p.datagrams.Receive(packet); err != nil {
		p.log.Debug("a datagram was refused", "error", err)
	}
}

// DatagramTraffic returns the bytes of all datagrams so far.
func (p *Peer) DatagramTraffic() (received, sent uint64) {
	return p.datagramsIn.Load(), p.datagramsOut.Load()
}

// ByDatagram reports whether insistent calls should replace streams to a node: its way loses packets, and it takes datagrams.
func (p *Peer) ByDatagram(node string) bool {
	p.mu.Lock()
	heard := p.datagramAt[node]
	p.mu.Unlock()
	return time.Since(heard) < bridgeFor && p.needsDatagrams(node)
}

func (p *Peer) heardDatagram(node string) {
	p.mu.Lock()
	p.datagramAt[node] = time.Now()
	p.mu.Unlock()
	p.cfg.OnHeard(node)
}

func (p *Peer) needsDatagrams(node string) bool {
	return p.cfg.Ways.Loses(node) && time.Since(p.began)-time.Duration(p.frameAt.Load()) < bridgeFor
}

// SetInsistent names the quick methods whose datagrams are repeated for several seconds. The others soon
// give up, because a newer call takes their place.
func (p *Peer) SetInsistent(methods ...string) { p.insistent.Store(&methods) }

func (p *Peer) insists(method string) bool {
	list := p.insistent.Load()
	return list != nil && slices.Contains(*list, method)
}

// callBothWays fails as the call on the connection does.
func (l *link) callBothWays(ctx context.Context, method string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan []byte, 1)
	go func() {
		defer close(answers)
		if sleep.For(ctx, overdue) != nil {
			return
		}
		tries := datagram.FewTries
		if l.p.insists(method) {
			tries = datagram.ManyTries
		}
		if answer, err := l.p.datagrams.Call(ctx, l.node, method, body, tries); err == nil {
			l.p.heardDatagram(l.node)
			answers <- answer
			cancel()
		}
	}()
	answer, err := l.call(ctx, method, body)
	if !errors.Is(err, ErrLost) {
		cancel()
	}
	if other, ok := <-answers; ok {
		return other, nil
	}
	return answer, err
}

// A datagramMember applies the rules of connections to datagrams. It implements datagram.Member.
type datagramMember struct{ *Peer }

func (m datagramMember) Sign(message []byte) (certificate, signature []byte, err error) {
	return m.cfg.Identity.SignAsPeer(message)
}

func (m datagramMember) Verify(node string, certificate, message, signature []byte) error {
	if !m.member(node) {
		return identity.ErrNotMember
	}
	c, err := m.cfg.Identity.VerifyPeerSignature(node, certificate, message, signature)
	if err == nil && m.void(node, c) {
		return identity.ErrRevoked
	}
	return err
}

func (m datagramMember) Send(node string, packet []byte) bool {
	if !m.cfg.Ways.Send(node, packet) {
		return false
	}
	m.datagramsOut.Add(uint64(len(packet)))
	return true
}

func (m datagramMember) Serve(from, method string, body []byte, answer func([]byte)) {
	h, known := (*m.handlers.Load())[method]
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || !known || !(*m.quick.Load())[method] {
		return
	}
	m.wg.Go(func() {
		m.heardDatagram(from)
		ctx, cancel := context.WithTimeout(m.ctx, m.cfg.Limits().Answer)
		defer cancel()
		if b, err := h.serve(ctx, from, body); err == nil {
			answer(b)
		}
	})
}
