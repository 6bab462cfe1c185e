package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

const (
	// connectTimeout applies to a single address. The kernel retransmits a lost SYN only after a second, so a new
	// attempt is faster.
	connectTimeout = 300 * time.Millisecond
	// stagger is the head start of an address over the next.
	stagger = 150 * time.Millisecond
)

// Dial connects to a node with one of the protocols. It tries each of the node's addresses once, starting with the one
// that last worked. Each attempt starts 150 ms after the previous one, or as soon as that one fails. Dial then tries
// relaying through other members (relay.go). The connection is a *tls.Conn to the verified node.
func (p *Peer) Dial(ctx context.Context, node, proto string) (net.Conn, error) {
	c, _, err := p.dial(ctx, node, proto)
	if err == nil && proto == ProtoBulk {
		allowPauses(c)
	}
	return c, err
}

// DialTCP tries a way without a handshake. It dials as the links do, because a firewall may treat a service address differently.
func (p *Peer) DialTCP(ctx context.Context, address string) (net.Conn, error) {
	return p.cfg.Dial(ctx, address)
}

// dial is like Dial, but also returns the address or relay used.
func (p *Peer) dial(ctx context.Context, node, proto string) (net.Conn, string, error) {
	addresses, ok := p.cfg.Members(node)
	if !ok {
		return nil, "", fmt.Errorf("connect to node %s: %w", node, identity.ErrNotMember)
	}
	if len(addresses) == 0 {
		return nil, "", fmt.Errorf("connect to node %s: it has no address", node)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(p.ctx, cancel)
	defer stop()

	c, address, err := p.reach(ctx, node, proto, p.direct(node, addresses), "")
	if p.ctx.Err() != nil {
		if c != nil {
			closeNow(c)
		}
		return nil, "", ErrClosed
	}
	if err != nil {
		return nil, "", fmt.Errorf("connect to node %s: %w", node, err)
	}
	p.mu.Lock()
	p.good[node] = address
	p.mu.Unlock()
	p.relays.accepted(node)
	return c, address, nil
}

// dialOthers connects to a node by any route except the given one.
func (p *Peer) dialOthers(ctx context.Context, node, proto, not string) (net.Conn, string, error) {
	var others []string
	addresses, _ := p.cfg.Members(node)
	for _, a := range addresses {
		if a = withPort(a); a != not {
			others = append(others, a)
		}
	}
	c, address, err := p.reach(ctx, node, proto, others, not)
	if err != nil {
		return nil, "", fmt.Errorf("connect to node %s: %w", node, err)
	}
	return c, address, nil
}

// direct completes the addresses and moves the one that last worked to the front.
func (p *Peer) direct(node string, addresses []string) []string {
	p.mu.Lock()
	good := p.good[node]
	p.mu.Unlock()
	out := make([]string, 0, len(addresses))
	for _, a := range addresses {
		if a = withPort(a); a == good {
			out = append([]string{a}, out...)
		} else {
			out = append(out, a)
		}
	}
	return out
}

// race tries the addresses with staggered starts and returns the first connection. Later ones are closed.
func race(ctx context.Context, addresses []string, dial func(context.Context, string) (net.Conn, error)) (net.Conn, string, error) {
	if len(addresses) == 1 {
		c, err := dial(ctx, addresses[0])
		return c, addresses[0], err
	}
	type result struct {
		conn    net.Conn
		address string
		err     error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(addresses))
	next := time.NewTimer(0)
	defer next.Stop()
	var errs []error
	for started, ended := 0, 0; ended < len(addresses); {
		select {
		case <-next.C:
			if started == len(addresses) {
				continue
			}
			a := addresses[started]
			started++
			next.Reset(stagger)
			go func() {
				c, err := dial(ctx, a)
				results <- result{c, a, err}
			}()
		case r := <-results:
			ended++
			if r.err == nil {
				cancel()
				go func(left int) { // the losers
					for range left {
						if r := <-results; r.conn != nil {
							closeNow(r.conn)
						}
					}
				}(started - ended)
				return r.conn, r.address, nil
			}
			errs = append(errs, r.err)
			next.Reset(0)
		}
	}
	return nil, "", errors.Join(errs...)
}

// dialAddress connects with the protocol for this node's epoch.
func (p *Peer) dialAddress(ctx context.Context, node, proto, address string) (net.Conn, error) {
	c, err := p.connect(ctx, node, p.named(proto), address)
	if noProtocol(err) && ctx.Err() == nil {
		if other := p.otherEpoch(ctx, node, address); other != nil {
			return nil, fmt.Errorf("address %s: %w", address, other)
		}
	}
	return c, err
}

// connect connects with exactly the given protocol name.
func (p *Peer) connect(ctx context.Context, node, proto, address string) (net.Conn, error) {
	raw, err := connectTCP(ctx, p, node, address)
	if err != nil {
		return nil, fmt.Errorf("address %s: %w", address, err)
	}
	return p.secure(ctx, raw, node, proto, address)
}

// connectTCP makes one attempt, which lasts as long as the node is known to need.
func connectTCP(ctx context.Context, p *Peer, node, address string) (net.Conn, error) {
	attempt, cancel := context.WithTimeout(ctx, lease.Allow(connectTimeout, 1, p.RoundTrip(node)))
	defer cancel()
	raw, err := p.cfg.Dial(attempt, address)
	if silence(err) && ctx.Err() == nil {
		p.cfg.Ways.Doubt(node)
		timeConnect(p, node, address)
	}
	return raw, err
}

// secure performs the handshake with a node over a raw connection.
func (p *Peer) secure(ctx context.Context, raw net.Conn, node, proto, address string) (net.Conn, error) {
	t := p.conns.add(raw)
	if t == nil {
		return nil, ErrClosed
	}
	p.conns.name(t, node)
	cfg := p.cfg.Identity.ClientTLS(node)
	p.refuseVoid(cfg)
	cfg.NextProtos = []string{proto}
	own, turn, ring := p.cfg.Identity.Number(), p.cfg.Identity.TrustTurn(), p.cfg.Identity.Keyring()
	ctx, cancel := context.WithTimeout(ctx, p.allow(p.cfg.Limits().Handshake, lease.HandshakeTrips, node))
	defer cancel()
	c, err := handshake(ctx, t, cfg, proto)
	if err != nil {
		t.Close()
		if errors.Is(err, identity.ErrOtherCA) {
			p.otherCA.Do(func() { p.log.Error("a node cannot be connected to", "node", node, "address", address, "error", err) })
		}
		return nil, fmt.Errorf("address %s: %w", address, err)
	}
	cs := c.ConnectionState()
	p.conns.met(t, shown{out: true, way: address, own: own, theirs: identity.PeerNumber(cs), proto: unnamed(proto), cert: cs.PeerCertificates[0], turn: turn, ring: ring})
	return c, nil
}

func handshake(ctx context.Context, raw net.Conn, cfg *tls.Config, proto string) (*tls.Conn, error) {
	c := tls.Client(raw, cfg)
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	if got := c.ConnectionState().NegotiatedProtocol; got != proto {
		return nil, fmt.Errorf("TLS handshake: the other side does not speak %s", proto)
	}
	return c, nil
}
