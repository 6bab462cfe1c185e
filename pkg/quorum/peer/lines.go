package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// A member behind a firewall that lets nothing in can still call out. It would keep its lease, but get no log, and so
// obey no command. Such a member lends lines: it asks the other for a relay to itself, and the other keeps that
// connection until it needs one. Like any relay a line is only a cable, over which the two make the usual handshake.

const (
	viaLine = "a line that it has lent" // in place of an address
	// maxLines covers the log's streams and both connections for calls.
	maxLines = 4
	// unusedLine ends a loan that was never needed. In a later cut its lines would delay the way through a relay.
	unusedLine = 10 * time.Second
)

type lines struct {
	mu       sync.Mutex
	lent     map[string]int        // unused lines, by borrower
	borrowed map[string][]net.Conn // by lender, the oldest first
}

// Lend lets the node connect to this one over connections that this one opens, until it gets through by itself. It does
// not block.
func (p *Peer) Lend(node string) { p.lendUpTo(node, 1, time.Now().Add(unusedLine)) }

// lendUpTo opens lines until that many are waiting. The use of one shows that more are needed, and for good.
func (p *Peer) lendUpTo(node string, most int, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for !p.closed && p.lines.count(node, +1, most) {
		p.wg.Go(func() {
			used := p.lendOne(node, until)
			if p.lines.count(node, -1, maxLines); used {
				p.lendUpTo(node, maxLines, time.Time{})
			}
		})
	}
}

// lendOne opens a line, waits for its use, and reports whether that came.
func (p *Peer) lendOne(node string, until time.Time) bool {
	line, err := p.dialRelay(p.ctx, node)
	if err != nil {
		return false
	}
	_ = line.SetDeadline(until)
	var answer [1]byte
	if _, err = line.Write([]byte(p.node + "\n")); err == nil {
		_, err = io.ReadFull(line, answer[:])
	}
	if err != nil || answer[0] != relayYes {
		closeNow(line)
		return false
	}
	_ = line.SetDeadline(time.Time{})
	t := p.conns.add(cable{line})
	if t != nil {
		p.wg.Go(func() { p.admit(t) })
	}
	return t != nil
}

// reachLender connects to a node that has lent lines: directly if it can, or else over one of them.
func (p *Peer) reachLender(ctx context.Context, node, proto string, addresses []string) (net.Conn, string, error) {
	c, address, err := race(ctx, addresses, func(ctx context.Context, address string) (net.Conn, error) {
		return p.dialAddress(ctx, node, proto, address)
	})
	if err == nil {
		p.lines.giveBack(node)
		return c, address, nil
	}
	if ctx.Err() != nil {
		return nil, "", err
	}
	line := p.lines.take(node)
	if line == nil {
		return nil, "", err
	}
	_, _ = line.Write([]byte{relayYes}) // if this fails, so does the handshake
	c, lineErr := p.secure(ctx, cable{line}, node, p.named(proto), viaLine)
	if lineErr != nil {
		p.lines.giveBack(node) // the others are older
		return nil, "", errors.Join(err, lineErr)
	}
	p.lookForDirect(node)
	return c, viaLine, nil
}

// An Entrance says how the other members get in here.
type Entrance uint8

// The entrances.
const (
	NoCaller  Entrance = iota // no member is connected, so it is unknown
	OnlyLines                 // all callers need lines that this member has lent
	OpenPort                  // a caller has connected by itself
)

// Entrance returns what the connections that are open now say about the way in.
func (p *Peer) Entrance() Entrance {
	p.conns.mu.Lock()
	defer p.conns.mu.Unlock()
	found := NoCaller
	for t := range p.conns.conns {
		if t.out || t.proto == "" || t.node == "" || t.node == p.node {
			continue
		}
		if _, line := t.Conn.(cable); !line {
			return OpenPort
		}
		found = OnlyLines
	}
	return found
}

// count changes the number of lines lent to the node, and reports false if that would be too many.
func (l *lines) count(node string, by, most int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lent[node]+by > most {
		return false
	}
	if l.lent == nil {
		l.lent = map[string]int{}
	}
	l.lent[node] += by
	return true
}

func (l *lines) borrow(node string, line net.Conn) {
	_ = line.SetDeadline(time.Time{})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.borrowed == nil {
		l.borrowed = map[string][]net.Conn{}
	}
	if have := l.borrowed[node]; len(have) == maxLines { // left by an earlier daemon
		closeNow(have[0])
		l.borrowed[node] = have[1:]
	}
	l.borrowed[node] = append(l.borrowed[node], line)
}

func (l *lines) has(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.borrowed[node]) > 0
}

// take returns the node's newest line, or nil.
func (l *lines) take(node string) net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	have := l.borrowed[node]
	if len(have) == 0 {
		return nil
	}
	l.borrowed[node] = have[:len(have)-1]
	return have[len(have)-1]
}

func (l *lines) giveBack(node string) {
	for range maxLines {
		if line := l.take(node); line != nil {
			closeNow(line)
		}
	}
}
