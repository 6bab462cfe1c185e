package peer

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// While the network loses packets, a quick call that is overdue is also sent by datagram, and the first answer counts.

const (
	overdue = 50 * time.Millisecond
	// lossyFor spans a few lease requests. For that long, a cut may still be taken for loss.
	lossyFor = 1500 * time.Millisecond
	// bridgeFor is how long datagrams stand in when no connection brings anything. Such a node can report no failure,
	// so it should lose its lease.
	bridgeFor = 15 * time.Second
)

// Datagrams is a second way to the members. Its methods are called concurrently, and must not block.
type Datagrams interface {
	// Lossy reports whether the network loses packets.
	Lossy() bool
	// Send encrypts a packet, sends it to the node's ReceiveDatagram, and reports whether it knew a way there.
	Send(node string, packet []byte) bool
}

// ReceiveDatagram takes what another node's Datagrams have sent. It does not block.
func (p *Peer) ReceiveDatagram(packet []byte) {
	if err := p.datagrams.Receive(packet); err != nil {
		p.log.Debug("a datagram was refused", "error", err)
	}
}

// Lossy reports whether the way to a node loses packets, but is not cut: a datagram has just been needed, and has
// arrived.
func (p *Peer) Lossy(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.datagramAt[node]) < lossyFor
}

func (p *Peer) heardDatagram(node string) {
	p.mu.Lock()
	p.datagramAt[node] = time.Now()
	p.mu.Unlock()
	p.cfg.OnHeard(node)
}

func (p *Peer) needsDatagrams() bool {
	return p.cfg.Datagrams != nil && p.cfg.Datagrams.Lossy() && time.Since(p.began)-time.Duration(p.frameAt.Load()) < bridgeFor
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
		if answer, err := l.p.datagrams.Call(ctx, l.node, method, body); err == nil {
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
	return m.cfg.Datagrams != nil && m.cfg.Datagrams.Send(node, packet)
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
