package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Two members that cannot reach each other talk through a third that reaches both. The relay acts like a cable: it
// connects to the target's port and copies bytes. Over it the two set up the usual connection, with the same handshake
// and their own certificates.
//
// So a relay can only delay or lose messages, like any network. It cannot read or alter them, or impersonate anyone. No
// lease rule needs to know about it: a grant counts from the moment it was requested, however long it travelled, and a
// leader still needs a majority to confirm its term.
//
// A dead daemon's kernel and a firewall that rejects give the same answer. The caller gets that answer at once, and the
// relays are asked in the background. If one of them reaches the node, the next round of dialling goes through it.
//
// The called member needs no knowledge of relays.

const (
	protoRelay = "holdfast-relay/1"
	// viaRelay is the prefix of a relayed route, used in place of an address.
	viaRelay = "by way of "
	// maxRelays is how many members are tried in one round of dialling. The next round starts with different ones.
	maxRelays = 3
	// relayAfter is the minimum silence before a relay through another member is tried.
	relayAfter = 250 * time.Millisecond
	// relayTimeout covers the request to a relay and its answer, including the time the relay takes to connect to the
	// node.
	relayTimeout = time.Second
	// relayStuck is how long a relay waits for a side that is not reading.
	relayStuck = 5 * time.Second
	// If no relay reaches a node either, as when the node is down, each round waits longer than the last. One round at
	// a time is enough.
	firstPause, lastPause = 250 * time.Millisecond, 4 * time.Second
	// Limits on concurrently relayed connections, per member and in total.
	maxPassedFor, maxPassed = 32, 256
	// A node that is reached through a relay is tried directly after firstLook, and then at growing intervals of up to
	// lookDirect. The direct path is used again once it has worked twice in a row.
	firstLook, lookDirect = 250 * time.Millisecond, 2 * time.Second

	relayYes, relayNo = '+', '-'
)

// relays holds a Peer's state for using relays and for acting as one.
type relays struct {
	mu        sync.Mutex
	names     []string         // members that may relay or be reached by relay
	first     int              // first candidate of the next round
	returning map[string]bool  // nodes whose direct route is being probed
	tries     map[failure]*try // for nodes that no relay has reached
	passed    map[string]int   // currently relayed connections, by requester
	all       int
}

// A failure is a node that cannot be dialled directly. Refusals are paced apart from silence, so that the restart of a
// daemon does not delay the way round a later cut.
type failure struct {
	node    string
	refused bool
}

// A try says when relays may be asked for a node again.
type try struct {
	busy  bool
	after time.Time
	pause time.Duration
}

var errTried = errors.New("other paths were tried a moment ago")

// begin reports whether relays may be asked for the node now. If so, the caller must call end.
func (r *relays) begin(f failure) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tries[f]
	if t == nil {
		if r.tries == nil {
			r.tries = map[failure]*try{}
		}
		t = &try{pause: firstPause}
		r.tries[f] = t
	}
	if t.busy || time.Now().Before(t.after) {
		return false
	}
	t.busy = true
	return true
}

func (r *relays) end(f failure, reached bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if reached {
		delete(r.tries, f)
		return
	}
	t := r.tries[f]
	t.busy, t.after, t.pause = false, time.Now().Add(t.pause), min(2*t.pause, lastPause)
	r.first++
}

// accepted records that a node was reached, so that its next refusal is looked into without delay.
func (r *relays) accepted(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := failure{node: node, refused: true}
	if t := r.tries[f]; t != nil && !t.busy {
		delete(r.tries, f)
	}
}

// SetRelays names the members that relay for one another when they have no direct route. By default there are none.
func (p *Peer) SetRelays(names []string) {
	r := &p.relays
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names = slices.Clone(names)
}

// candidates lists the relays for one round of dialling.
func (r *relays) candidates(own, node, not string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.names, node) {
		return nil
	}
	var out []string
	for i := range r.names {
		n := r.names[(r.first+i)%len(r.names)]
		if n != own && n != node && viaRelay+n != not {
			out = append(out, n)
		}
	}
	return out[:min(len(out), maxRelays)]
}

// reach connects to a node at one of its addresses or, if none answers, through another member. not names a route to
// skip.
func (p *Peer) reach(ctx context.Context, node, proto string, addresses []string, not string) (net.Conn, string, error) {
	p.mu.Lock()
	good := p.good[node]
	p.mu.Unlock()
	relay, known := strings.CutPrefix(good, viaRelay)
	through := p.relays.candidates(p.node, node, not)
	if relayed := known && len(through) > 0; !relayed && not == "" && proto != ProtoBulk && p.lines.has(node) {
		return p.reachLender(ctx, node, proto, addresses)
	}
	direct := func(ctx context.Context) (net.Conn, string, error) {
		return race(ctx, addresses, func(ctx context.Context, address string) (net.Conn, error) {
			return p.dialAddress(ctx, node, proto, address)
		})
	}
	if len(through) == 0 || proto == ProtoBulk {
		if len(addresses) == 0 {
			return nil, "", errors.New("it has no other address")
		}
		return direct(ctx)
	}
	headStart := p.allow(connectTimeout, lease.DialTrips, node) + time.Duration(len(addresses)-1)*stagger // a lost packet is not a partition
	known = known && good != not
	if known { // the last good way goes first
		headStart = 0
		through = append([]string{relay}, slices.DeleteFunc(through, func(n string) bool { return n == relay })...)
	}
	relayed := func(ctx context.Context) (net.Conn, string, error) {
		return p.reachThrough(ctx, through, node, proto, known)
	}
	if len(addresses) == 0 {
		return relayed(ctx)
	}
	return raceWays(ctx, direct, relayed, headStart, func() { lookForRelay(p, node, through) })
}

// A dialer returns a connection, and the way that it takes.
type dialer func(context.Context) (net.Conn, string, error)

// raceWays returns the first connection, or an error once both ways have failed. A silent direct way is tried again while
// the relay works, because that may have died. A rejection within the head start ends the race, and calls onRejected.
func raceWays(ctx context.Context, direct, relayed dialer, headStart time.Duration, onRejected func()) (net.Conn, string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn   net.Conn
		way    string
		err    error
		direct bool
	}
	results, done := make(chan result), make(chan struct{})
	defer close(done)
	try := func(dial dialer, direct bool) {
		c, way, err := dial(ctx)
		select {
		case results <- result{c, way, err, direct}:
		case <-done:
			if c != nil {
				closeNow(c)
			}
		}
	}
	go try(direct, true)
	var around <-chan time.Time // nil once the relay is asked
	if headStart > 0 {
		around = time.After(headStart)
	} else { // a timer of no length could still lose against a rejection
		go try(relayed, false)
	}
	var again <-chan time.Time
	var directErr, relayErr error
	for directErr == nil || relayErr == nil {
		select {
		case <-around:
			around = nil
			go try(relayed, false)
		case <-again:
			go try(direct, true)
		case r := <-results:
			switch {
			case r.err == nil:
				return r.conn, r.way, nil
			case !r.direct:
				relayErr = r.err
				continue
			case silence(r.err):
				if again = time.After(stagger); around != nil {
					around = time.After(0)
				}
			case around != nil: // the caller must not wait to learn that a daemon is dead
				if rejected(r.err) {
					onRejected()
				}
				return nil, "", r.err
			}
			if directErr == nil {
				directErr = r.err
			}
		}
	}
	return nil, "", errors.Join(directErr, relayErr)
}

// silence reports whether an attempt failed because there was no response.
func silence(err error) bool {
	for _, e := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded, syscall.ETIMEDOUT, syscall.EHOSTUNREACH, syscall.ENETUNREACH,
		syscall.ENETDOWN, syscall.EADDRNOTAVAIL} {
		if errors.Is(err, e) {
			return true
		}
	}
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// rejected reports whether an answer came from a kernel or a firewall, and not from a daemon. The error number depends
// on the kind of ICMP message, and on whether the firewall is on this machine.
func rejected(err error) bool {
	var errno syscall.Errno
	return errors.As(err, &errno)
}

// lookForRelay finds out in the background whether one of the given members reaches a node that refuses this one. If so,
// that member becomes the last good way.
func lookForRelay(p *Peer, node string, through []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := failure{node: node, refused: true}
	if p.closed || !p.relays.begin(f) {
		return
	}
	p.wg.Go(func() {
		c, relay, err := race(p.ctx, through, func(ctx context.Context, relay string) (net.Conn, error) {
			return p.dialThrough(ctx, relay, node, ProtoPeer)
		})
		if err == nil {
			closeNow(c)
			p.mu.Lock()
			p.good[node] = viaRelay + relay
			p.mu.Unlock()
		}
		p.relays.end(f, err == nil)
	})
}

// reachThrough connects to a node through the first of the given members that can reach it. known means that one of
// them reached it recently.
func (p *Peer) reachThrough(ctx context.Context, through []string, node, proto string, known bool) (_ net.Conn, _ string, err error) {
	if !known {
		f := failure{node: node}
		if !p.relays.begin(f) {
			return nil, "", errTried
		}
		defer func() { p.relays.end(f, err == nil || errors.Is(ctx.Err(), context.Canceled)) }() // cancelled means that the direct path was faster
	}
	c, relay, err := race(ctx, through, func(ctx context.Context, relay string) (net.Conn, error) {
		return p.dialThrough(ctx, relay, node, proto)
	})
	if err != nil {
		p.mu.Lock()
		if strings.HasPrefix(p.good[node], viaRelay) {
			delete(p.good, node)
		}
		p.mu.Unlock()
		return nil, "", err
	}
	p.lookForDirect(node)
	return c, viaRelay + relay, nil
}

func (p *Peer) dialRelay(ctx context.Context, relay string) (net.Conn, error) {
	addresses, ok := p.cfg.Members(relay)
	if !ok || len(addresses) == 0 {
		return nil, errors.New("it has no address")
	}
	outer, _, err := race(ctx, p.direct(relay, addresses), func(ctx context.Context, address string) (net.Conn, error) {
		return p.connect(ctx, relay, p.named(protoRelay), address)
	})
	return outer, err
}

func (p *Peer) dialThrough(ctx context.Context, relay, node, proto string) (net.Conn, error) {
	failed := func(err error) (net.Conn, error) { return nil, fmt.Errorf("%s%s: %w", viaRelay, relay, err) }
	outer, err := p.dialRelay(ctx, relay)
	if err != nil {
		return failed(err)
	}
	stop := context.AfterFunc(ctx, func() { closeNow(outer) })
	defer stop()
	_ = outer.SetDeadline(time.Now().Add(p.allow(relayTimeout, 2, relay)))
	var answer [1]byte
	if _, err = outer.Write([]byte(node + "\n")); err == nil {
		_, err = io.ReadFull(outer, answer[:])
	}
	if err == nil && answer[0] != relayYes {
		err = errors.New("it does not reach the node either")
	}
	if err != nil {
		closeNow(outer)
		return failed(err)
	}
	_ = outer.SetDeadline(time.Time{})
	c, err := p.secure(ctx, cable{outer}, node, p.named(proto), viaRelay+relay)
	if err != nil {
		return failed(err)
	}
	return c, nil
}

// A cable is a connection to a relay that carries another connection. It is closed without a TLS close notification.
type cable struct{ net.Conn }

func (c cable) Close() error {
	closeNow(c.Conn)
	return nil
}

// lookForDirect starts probing whether a node that needs a relay or a lent line can be reached directly again.
func (p *Peer) lookForDirect(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.relays.mu.Lock()
	defer p.relays.mu.Unlock()
	if p.closed || p.relays.returning[node] {
		return
	}
	if p.relays.returning == nil {
		p.relays.returning = map[string]bool{}
	}
	p.relays.returning[node] = true
	p.log.Info("a node cannot be called directly", "node", node)
	p.wg.Go(func() { p.returnToDirect(node) })
}

func (p *Peer) returnToDirect(node string) {
	defer func() {
		p.relays.mu.Lock()
		delete(p.relays.returning, node)
		p.relays.mu.Unlock()
	}()
	around := func(t *tracked) bool {
		return t.out && t.node == node && (t.way == viaLine || strings.HasPrefix(t.way, viaRelay))
	}
	pause := firstLook
	for good := 0; good < 2; {
		if sleep.For(p.ctx, pause) != nil || len(p.conns.where(around)) == 0 {
			return
		}
		addresses, _ := p.cfg.Members(node)
		if len(addresses) == 0 {
			return
		}
		c, address, err := race(p.ctx, p.direct(node, addresses), func(ctx context.Context, address string) (net.Conn, error) {
			return p.dialAddress(ctx, node, ProtoPeer, address)
		})
		if err != nil {
			good, pause = 0, min(2*pause, lookDirect)
			continue
		}
		pause = firstLook
		closeNow(c)
		if good++; good == 2 {
			p.mu.Lock()
			p.good[node] = address
			p.mu.Unlock()
		}
	}
	p.log.Info("a node is reached directly again", "node", node)
	old := p.conns.where(around) // spares their replacements if the route fails again meanwhile
	p.remake(p.ctx, func(t *tracked) bool { return slices.Contains(old, t) })
}

// serveRelay reads which member the connection is meant for. One that names itself lends a line (lines.go).
func (p *Peer) serveRelay(c *tls.Conn, from string) {
	if !p.relays.enter(from) {
		closeNow(c)
		return
	}
	defer p.relays.leave(from)
	_ = c.SetDeadline(time.Now().Add(p.allow(relayTimeout, 2, from)))
	switch node, err := readName(c); {
	case err != nil:
		closeNow(c)
	case node == from:
		p.lines.borrow(from, c)
	default:
		p.passOn(c, from, node)
	}
}

// passOn relays for a member that cannot reach another one. It copies data until one side closes.
func (p *Peer) passOn(c *tls.Conn, from, node string) {
	defer closeNow(c)
	there := p.callFor(node)
	if there == nil {
		_, _ = c.Write([]byte{relayNo})
		return
	}
	defer there.Close()
	if _, err := c.Write([]byte{relayYes}); err != nil {
		return
	}
	_ = c.SetDeadline(time.Time{})
	p.log.Debug("this node forwards the messages of two other nodes", "from", from, "to", node)
	done := make(chan struct{})
	go func() {
		defer close(done)
		copyBytes(there, c)
		there.Close()
		closeNow(c)
	}()
	copyBytes(c, there)
	there.Close()
	closeNow(c)
	<-done
}

// callFor connects to a member's port on behalf of another. It returns nil if that is not allowed or fails.
func (p *Peer) callFor(node string) net.Conn {
	p.relays.mu.Lock()
	known := slices.Contains(p.relays.names, node)
	p.relays.mu.Unlock()
	addresses, ok := p.cfg.Members(node)
	if !known || !ok || len(addresses) == 0 || node == p.node {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, p.allow(relayTimeout*3/4, 1, node))
	defer cancel()
	raw, _, err := race(ctx, p.direct(node, addresses), func(ctx context.Context, address string) (net.Conn, error) {
		return connectTCP(ctx, p, node, address)
	})
	if err != nil {
		return nil
	}
	t := p.conns.add(raw)
	if t == nil {
		return nil
	}
	p.conns.name(t, node) // it ends with the membership of either
	return t
}

// readName reads one line without reading past it.
func readName(r io.Reader) (string, error) {
	var name []byte
	for b := [1]byte{}; len(name) <= maxMethod; name = append(name, b[0]) {
		if _, err := io.ReadFull(r, b[:]); err != nil {
			return "", err
		}
		if b[0] == '\n' {
			return string(name), nil
		}
	}
	return "", errFrame
}

func copyBytes(to, from net.Conn) {
	buf := make([]byte, inlineSize)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			_ = to.SetWriteDeadline(time.Now().Add(relayStuck))
			if _, err := to.Write(buf[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

func (r *relays) enter(from string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all >= maxPassed || r.passed[from] >= maxPassedFor {
		return false
	}
	if r.passed == nil {
		r.passed = map[string]int{}
	}
	r.all++
	r.passed[from]++
	return true
}

func (r *relays) leave(from string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all--
	if r.passed[from]--; r.passed[from] == 0 {
		delete(r.passed, from)
	}
}
