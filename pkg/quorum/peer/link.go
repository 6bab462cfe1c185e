package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// wanted is how long after its last use a link is still redialled automatically.
	wanted = 30 * time.Second
	// The backoff between the starts of consecutive dialling rounds.
	firstBackoff = 50 * time.Millisecond
	maxBackoff   = 250 * time.Millisecond
)

// A link is the client side of the calls to one node. It has one connection, opened on demand. Quick calls have their
// own link, so that they never wait behind a large message, which may be slow or never arrive.
type link struct {
	p     *Peer
	node  string
	quick bool

	mu      sync.Mutex
	up      *clientConn
	dialing bool
	hurries bool // see callBack
	used    time.Time
	upAt    time.Time
	err     error         // why it is not up
	ended   bool          // for good; err says why
	changed chan struct{} // closed when up or ended next changes; nil if there are no waiters
}

// Call sends a request to a node and waits for the answer, which the caller may keep. If there is no connection, it
// waits for one as long as the context allows. A call to the local node runs the handler in the caller's goroutine. See
// the package comment for what errors mean.
func (p *Peer) Call(ctx context.Context, node, method string, body []byte) ([]byte, error) {
	if n := headSize + requestSize + len(method) + len(body); n > MaxFrame {
		return nil, fmt.Errorf("call %s of node %s: %w: %d bytes, at most %d fit", method, node, ErrTooLarge, n, MaxFrame)
	}
	if node == p.node {
		return p.callSelf(ctx, method, body)
	}
	l, err := p.link(node, (*p.quick.Load())[method] && (len(body) <= mostInsistent || !p.insists(method)))
	if err != nil {
		return nil, fmt.Errorf("call %s of node %s: %w", method, node, err)
	}
	call := (*link).call
	if l.quick && p.needsDatagrams(node) {
		call = (*link).callBothWays
	}
	answer, err := call(l, ctx, method, body)
	var remote *RemoteError
	if err != nil && !errors.As(err, &remote) {
		err = fmt.Errorf("call %s of node %s: %w", method, node, err)
	}
	return answer, err
}

func (l *link) call(ctx context.Context, method string, body []byte) ([]byte, error) {
	c, err := l.liveConn(ctx)
	if err != nil {
		return nil, err
	}
	return c.call(ctx, kindRequest, method, body)
}

func (p *Peer) callSelf(ctx context.Context, method string, body []byte) ([]byte, error) {
	m, ok := (*p.handlers.Load())[method]
	if !ok {
		return nil, fmt.Errorf("call %s of this node: %w", method, ErrUnknownMethod)
	}
	answer, err := m.serve(ctx, p.node, body)
	if err != nil {
		return nil, &RemoteError{Node: p.node, Method: method, Text: err.Error(), Cause: problem.CodeOf(err)}
	}
	return answer, nil
}

// SetQuick names the methods whose calls use a separate connection. These are small requests with small answers that
// other work waits for. With Config.Ways, such a call may be served more than once, whatever its error says.
func (p *Peer) SetQuick(methods ...string) {
	quick := map[string]bool{}
	for _, m := range methods {
		quick[m] = true
	}
	p.quick.Store(&quick)
}

func (p *Peer) link(node string, quick bool) (*link, error) {
	if !p.member(node) {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, identity.ErrNotMember)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrClosed
	}
	links := p.links
	if quick {
		links = p.quickLinks
	}
	l := links[node]
	if l == nil {
		l = &link{p: p, node: node, quick: quick}
		links[node] = l
	}
	return l, nil
}

// conn returns the link's connection, waiting for one if necessary.
func (l *link) conn(ctx context.Context) (*clientConn, error) {
	for {
		l.mu.Lock()
		l.used = time.Now()
		switch {
		case l.ended:
			defer l.mu.Unlock()
			return nil, l.err
		case l.up != nil:
			defer l.mu.Unlock()
			return l.up, nil
		case !l.dialing:
			l.redial(0)
		}
		if l.changed == nil {
			l.changed = make(chan struct{})
		}
		changed := l.changed
		l.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.err != nil {
				return nil, fmt.Errorf("%w: %w (last try: %w)", ErrUnreachable, context.Cause(ctx), l.err)
			}
			return nil, fmt.Errorf("%w: %w", ErrUnreachable, context.Cause(ctx))
		}
	}
}

// redial starts the dialling goroutine. The caller must hold the lock.
func (l *link) redial(pause time.Duration) {
	l.dialing = true
	l.p.wg.Go(func() { l.dial(pause) })
}

// dial waits for the pause and then keeps dialling until it has a connection, no caller wants one any more, or the link
// is closed.
func (l *link) dial(pause time.Duration) {
	for backoff := firstBackoff; ; backoff = min(2*backoff, maxBackoff) {
		if sleep.For(l.p.ctx, pause) != nil {
			return
		}
		start := time.Now()
		c, err := l.connect()
		l.settleDoubt(start, err)
		if !l.dialled(c, err) {
			return
		}
		pause = time.Until(start.Add(backoff))
	}
}

// callBack dials a node that has just connected, beside any round that has begun while it was away. That round waits for the
// answer to a lost SYN, and a voter that has returned is not admitted before it is asked.
func (p *Peer) callBack(node string) {
	p.mu.Lock()
	links := []*link{p.links[node], p.quickLinks[node]}
	p.mu.Unlock()
	for _, l := range links {
		if l != nil {
			l.hurry()
		}
	}
}

func (l *link) hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.up != nil || !l.dialing || l.err == nil || l.hurries || l.p.ctx.Err() != nil {
		return
	}
	l.hurries = true
	l.p.wg.Go(func() {
		c, err := l.connect()
		l.mu.Lock()
		defer l.mu.Unlock()
		switch l.hurries = false; {
		case err != nil:
		case l.up != nil || l.ended:
			closeNow(c.w.conn)
		default:
			l.use(c)
		}
	})
}

// doubt starts dialling beside a connection that is silent, but stays in use.
func (l *link) doubt(c *clientConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.up == c && !l.dialing && l.p.ctx.Err() == nil {
		l.redial(0)
	}
}

// settleDoubt ends the connection in use if a round of dialling has overtaken it. On a path that is only slow, the older
// traffic is answered first.
func (l *link) settleDoubt(began time.Time, outcome error) {
	l.mu.Lock()
	old := l.up
	l.mu.Unlock()
	if old != nil && !silence(outcome) && old.silentSince(began) {
		old.fail(fmt.Errorf("%w, although a new connection gets one", errStalled))
		l.p.leave(l.node, old.address)
	}
}

// connect performs one round of dialling. In TLS 1.3 the client finishes before the server has checked its certificate,
// so the server's first frame signals that it accepted us.
func (l *link) connect() (*clientConn, error) {
	nc, address, err := l.p.dial(l.p.ctx, l.node, ProtoPeer)
	if err != nil {
		return nil, err
	}
	c, err := l.greet(nc)
	if c != nil {
		c.address = address
	}
	return c, err
}

// greet waits for the server's first frame on a new connection, and closes the connection if none arrives.
func (l *link) greet(nc net.Conn) (*clientConn, error) {
	c := newClientConn(l, nc)
	nc.SetReadDeadline(time.Now().Add(l.p.allow(l.p.cfg.Limits().Handshake, lease.HandshakeTrips, l.node)))
	f, _, err := readFrame(c.r, nil, MaxFrame)
	if err == nil && f.kind != kindPong {
		err = fmt.Errorf("%w: kind %d as a greeting", errFrame, f.kind)
	}
	if err != nil {
		closeNow(nc)
		return nil, fmt.Errorf("connect to node %s: %w", l.node, refusal(err))
	}
	nc.SetReadDeadline(time.Time{})
	c.heardAt = time.Now()
	l.p.heard(l.node) // possibly by a new route, just before it is given up
	return c, nil
}

// ErrRefused means that the other node does not let this one in.
var ErrRefused = errors.New("the node refused this node's certificate, because it does not count this node as a member or the certificate is void")

// RefusedBy lists the nodes that refused this node on the most recent calls to them.
func (p *Peer) RefusedBy() []string {
	p.mu.Lock()
	links := slices.AppendSeq(slices.Collect(maps.Values(p.links)), maps.Values(p.quickLinks))
	p.mu.Unlock()
	var out []string
	for _, l := range links {
		l.mu.Lock()
		if l.up == nil && errors.Is(l.err, ErrRefused) {
			out = append(out, l.node)
		}
		l.mu.Unlock()
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// refusal translates the other side's TLS alert into a readable error.
func refusal(err error) error {
	if strings.HasSuffix(err.Error(), "tls: bad certificate") {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return err
}

// dialled records the outcome of one round and reports whether another is needed.
func (l *link) dialled(c *clientConn, err error) (again bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended || l.up != nil && (c != nil || !l.up.silentFor(l.p.cfg.StallTimeout)) {
		if c != nil {
			closeNow(c.w.conn)
		}
		l.dialing = false
		return false
	}
	if err != nil {
		l.err = err
		l.dialing = time.Since(l.used) < wanted
		return l.dialing
	}
	l.dialing = false
	l.use(c)
	return false
}

// use makes a connection the link's own. The caller must hold the lock.
func (l *link) use(c *clientConn) {
	l.up, l.upAt, l.err = c, time.Now(), nil
	l.p.wg.Go(c.read)
	l.wake()
}

// down records that a connection has closed.
func (l *link) down(c *clientConn, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.up != c {
		return
	}
	l.up, l.err = nil, err
	if !l.ended && !l.dialing && time.Since(l.used) < wanted && l.p.ctx.Err() == nil {
		l.redial(time.Until(l.upAt.Add(firstBackoff)))
	}
}

// end ends the link for good.
func (l *link) end(err error) {
	l.mu.Lock()
	c := l.up
	l.up, l.ended, l.err = nil, true, err
	l.wake()
	l.mu.Unlock()
	if c != nil {
		c.fail(err)
	}
}

func (l *link) wake() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// A clientConn is one connection and its pending calls.
type clientConn struct {
	l *link

	address string // of the node, to which it leads
	w       writer
	r       *bufio.Reader

	mu       sync.Mutex
	pending  map[uint32]*call
	lastID   uint32
	err      error // the connection has ended
	heardAt  time.Time
	pingedAt time.Time // of the ping that is not answered yet, or zero
	// Silence detection: since is the send time of the unanswered traffic, or zero if everything is answered.
	since   time.Time
	pinged  bool
	moving  bool // another address is being tried
	timer   *time.Timer
	expects time.Time // when the timer should fire
}

type call struct {
	done chan struct{} // receives one value when the rest is filled
	kind byte
	body []byte
	code string // of a failure
	err  error
}

func newCall() any { return &call{done: make(chan struct{}, 1)} }

func newClientConn(l *link, c net.Conn) *clientConn {
	return &clientConn{l: l, w: writer{conn: c}, r: bufio.NewReaderSize(c, readBuffer), pending: map[uint32]*call{}}
}

// call sends a request or a ping, and waits for the answer.
func (c *clientConn) call(ctx context.Context, what byte, method string, body []byte) ([]byte, error) {
	var wait time.Duration
	if d, ok := ctx.Deadline(); ok {
		if wait = time.Until(d); wait <= 0 {
			return nil, fmt.Errorf("%w: %w", ErrUnreachable, context.DeadlineExceeded)
		}
	}
	calls := &c.l.p.calls
	k := calls.Get().(*call)
	id, err := c.begin(k)
	if err != nil {
		calls.Put(k)
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if err := send(&c.w, what, id, wait, method, body); err != nil {
		c.fail(err) // which completes k
	}
	select {
	case <-k.done:
	case <-ctx.Done():
		if c.abandon(id) {
			calls.Put(k)
			return nil, context.Cause(ctx)
		}
		<-k.done // it was being completed
	}
	defer calls.Put(k)
	answer, kind, code, err := k.body, k.kind, k.code, k.err
	k.body, k.code, k.err = nil, "", nil
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	case kind == kindReply, kind == kindPong:
		return answer, nil
	case kind == kindUnknown:
		return nil, ErrUnknownMethod
	case kind == kindBusy:
		return nil, ErrBusy
	}
	return nil, &RemoteError{Node: c.l.node, Method: method, Text: string(answer), Cause: code}
}

func (c *clientConn) begin(k *call) (uint32, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, c.err
	}
	c.lastID++
	for c.lastID == 0 || c.pending[c.lastID] != nil { // wraps after 2^32 calls; tick's pings use ID 0
		c.lastID++
	}
	c.pending[c.lastID] = k
	if c.since.IsZero() {
		c.since, c.pinged = time.Now(), false
		c.watch()
	}
	return c.lastID, nil
}

// abandon forgets a call. It returns false if the call has completed or is being completed.
func (c *clientConn) abandon(id uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, ok := c.pending[id]
	delete(c.pending, id)
	return ok
}

// ticks is the number of silence checks per stall timeout.
const ticks = 4

// watch arms the timer. The caller must hold the lock.
func (c *clientConn) watch() {
	d := min(c.l.p.cfg.StallTimeout/ticks, c.l.p.cfg.MoveAfter/2)
	c.expects = time.Now().Add(d)
	if c.timer == nil {
		c.timer = time.AfterFunc(d, c.tick)
		return
	}
	c.timer.Reset(d)
}

// tick checks whether the other side is silent. It sends a ping on the first tick, tries another address if the ping is
// unanswered on the next, and dials again after the stall timeout. A quick link keeps the connection meanwhile, because
// no new one could be made in time if the path has only become slow. Time during which this process was not running
// does not count.
func (c *clientConn) tick() {
	p := c.l.p
	stall := p.allow(p.cfg.StallTimeout, 2, c.l.node)
	limit := stall
	if c.l.quick {
		limit = max(stall, p.cfg.Limits().Answer)
	}
	c.mu.Lock()
	if c.err != nil || c.since.IsZero() {
		c.mu.Unlock()
		return
	}
	now := time.Now()
	if late := now.Sub(c.expects); late > p.cfg.StallTimeout/ticks {
		c.since = c.since.Add(late)
	}
	silent := now.Sub(c.since)
	ping := !c.pinged
	c.pinged = true
	move := !ping && !c.moving && silent < stall // the previous tick's ping was not answered
	if move && c.l.p.ctx.Err() == nil {
		c.moving = true
		c.l.p.wg.Go(c.move)
	}
	if silent < limit {
		c.watch()
	}
	c.mu.Unlock()
	switch {
	case silent >= limit:
		c.fail(fmt.Errorf("%w for %v", errStalled, silent.Round(time.Millisecond)))
	case silent >= stall:
		c.l.doubt(c)
	case ping:
		p.cfg.Ways.Doubt(c.l.node)
		c.ping()
	}
}

// move connects to another address of the node while this connection is silent, and replaces it if it stays silent. So
// a link leaves a dead network before its silence is blamed on the node. Calls waiting on the old connection fail as
// usual; nothing is sent twice.
func (c *clientConn) move() {
	defer func() {
		c.mu.Lock()
		c.moving = false
		c.mu.Unlock()
	}()
	p, node := c.l.p, c.l.node
	patience := p.cfg.MoveAfter
	if addresses, _ := p.cfg.Members(node); len(addresses) < 2 {
		// A relayed route is longer, and does not help against occasional packet loss.
		patience = p.allow(max(2*patience, relayAfter), 1, node)
	}
	if !c.silentFor(patience) {
		return
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(p.ctx, p.allow(connectTimeout+p.cfg.Limits().Handshake, lease.DialTrips, node))
	defer cancel()
	nc, address, err := p.dialOthers(ctx, node, ProtoPeer, c.address)
	if err != nil {
		if silence(err) { // connections relayed by that node are presumably dead too
			p.leaveRelay(node)
		}
		return // this connection has its own limit
	}
	fresh, err := c.l.greet(nc)
	if err != nil {
		return
	}
	fresh.address = address
	if !c.silentSince(began) || !c.l.replace(c, fresh) {
		closeNow(nc)
		return
	}
	p.mu.Lock()
	p.good[node] = address
	p.mu.Unlock()
	c.fail(fmt.Errorf("no answer for a while, but the node answers at %s", address))
	p.leave(node, c.address)
}

// leaveRelay closes the connections that a node relays to others.
func (p *Peer) leaveRelay(node string) {
	for _, t := range p.conns.where(func(t *tracked) bool { return t.out && t.way == viaRelay+node }) {
		t.Close()
	}
}

// leave closes the log's streams to a node over a dead route, so that they are reopened over a working one. The log
// alone would notice only after a second, when its followers are already seeking another leader.
func (p *Peer) leave(node, way string) {
	for _, t := range p.conns.where(func(t *tracked) bool { return t.out && t.proto == ProtoRaft && t.node == node && t.way == way }) {
		t.Close()
	}
}

// silentFor reports whether an answer is pending and nothing has been received for d.
func (c *clientConn) silentFor(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err == nil && !c.since.IsZero() && time.Since(c.since) >= d
}

// silentSince is like silentFor, for the time since t.
func (c *clientConn) silentSince(t time.Time) bool { return c.silentFor(time.Since(t)) }

// replace swaps an old connection for a new one, if the old one is still in use.
func (l *link) replace(old, fresh *clientConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended || l.up != old {
		return false
	}
	l.up, l.upAt = fresh, time.Now()
	l.p.wg.Go(fresh.read)
	return true
}

// heard records that the other side sent a frame, and returns the call that it answers, if any.
func (c *clientConn) heard(f frame) *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heardAt = time.Now()
	if id, code := f.failureCode(); code != "" && c.pending[id] != nil {
		c.pending[id].code = code
	}
	k := c.pending[f.id]
	delete(c.pending, f.id)
	if len(c.pending) == 0 {
		if !c.since.IsZero() {
			c.since = time.Time{}
			c.timer.Stop()
		}
	} else {
		c.since, c.pinged = c.heardAt, false
	}
	return k
}

// read takes answers until the connection ends.
func (c *clientConn) read() {
	if c.l.quick && c.l.p.RoundTrip(c.l.node) > 0 { // this way may be quicker
		c.ping()
	}
	var buf []byte
	for {
		f, b, err := readFrame(c.r, buf, MaxFrame)
		if err == nil && (f.kind == kindRequest || f.kind == kindPing) {
			err = fmt.Errorf("%w: kind %d from the called side", errFrame, f.kind)
		}
		if err != nil {
			c.fail(err)
			return
		}
		if buf = b; cap(buf) > keepSize {
			buf = nil
		}
		c.l.p.heard(c.l.node)
		if f.kind == kindPong && f.id == 0 {
			c.gotPong()
		}
		if k := c.heard(f); k != nil {
			k.kind = f.kind
			k.body = append(make([]byte, 0, len(f.body)), f.body...)
			k.done <- struct{}{}
		}
	}
}

// fail closes the connection and fails all calls on it. Only the first reason is kept.
func (c *clientConn) fail(err error) {
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return
	}
	c.err = err
	waiting := c.pending
	c.pending = map[uint32]*call{}
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	closeNow(c.w.conn)
	c.l.p.log.Debug("the connection to a node ended", "node", c.l.node, "error", err)
	c.l.down(c, err)
	for _, k := range waiting {
		k.err = err
		k.done <- struct{}{}
	}
}
