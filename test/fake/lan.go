// Package fake provides fakes of the infrastructure that real agents depend on, for tests in fake time
// (testing/synctest).
package fake

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// The LAN's streams use the timings of a kernel that is configured as package peer configures it.
const (
	userTimeout   = 30 * time.Second       // TCP_USER_TIMEOUT: an end is dead once sent bytes stay unacknowledged this long
	keepAliveTime = 4 * time.Second        // an end notices its peer's silent death within this time
	leastRTO      = 200 * time.Millisecond // Linux's first wait before it sends a segment again
	streamWindow  = 4 << 20                // bytes that may wait to be read before a writer blocks
	packetQueue   = 1024                   // packets that may wait to be read before more are dropped
	listenBacklog = 128
)

// A LAN is one or more in-memory networks between hosts. Like TCP, streams buffer data during a cut and deliver it
// after the heal, unless that comes too late. Packets sent during a cut are lost. A LAN works inside and outside
// synctest bubbles, but all its users must be in the same bubble. It is safe for concurrent use.
type LAN struct {
	mu       sync.Mutex
	networks []string
	hosts    map[string]*Host
	byIP     map[string]*Host
	cuts     map[path]bool
	rejects  map[path]bool  // cuts that answer a SYN with a refusal
	holes    map[string]int // host -> the largest message that still passes to and from it
	streams  map[*half]struct{}
	loss     float64
	lossy    map[string]float64 // host -> the share of its packets and segments that are lost, in each direction
	delay    time.Duration
	far      map[string]time.Duration // host -> what the way to and from it adds to delay
	rng      *rand.Rand
	sent     int
	lost     int
	changed  chan struct{} // closed and replaced when paths change
}

// A path leads from one host to another over one network.
type path struct{ from, to, network string }

// NewLAN returns networks without hosts. If no names are given, there is one network, "net1".
func NewLAN(networks ...string) *LAN {
	if len(networks) == 0 {
		networks = []string{"net1"}
	}
	return &LAN{networks: networks, hosts: map[string]*Host{}, byIP: map[string]*Host{}, cuts: map[path]bool{},
		rejects: map[path]bool{}, holes: map[string]int{}, streams: map[*half]struct{}{}, rng: rand.New(rand.NewPCG(1, 2)), changed: make(chan struct{})}
}

// A Host is a machine with one address on each network.
type Host struct {
	lan       *LAN
	name      string
	ips       map[string]string // network -> address
	listeners map[string]*listener
	packets   map[string]*packetConn
	nextPort  int
	off       bool
}

// Host returns the named host, creating it on the first call. The k-th host has the address 10.<n>.0.<k> on the n-th
// network.
func (l *LAN) Host(name string) *Host {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := l.hosts[name]; h != nil {
		return h
	}
	h := &Host{lan: l, name: name, ips: map[string]string{}, listeners: map[string]*listener{}, packets: map[string]*packetConn{},
		nextPort: 30000}
	l.hosts[name] = h
	for i, n := range l.networks {
		ip := fmt.Sprintf("10.%d.0.%d", i+1, len(l.hosts))
		h.ips[n] = ip
		l.byIP[ip] = h
	}
	return h
}

// Address returns the host's host:port on a network.
func (h *Host) Address(network string, port int) string {
	return net.JoinHostPort(h.ips[network], strconv.Itoa(port))
}

// Addresses returns the host's addresses on all networks, in order, with the port.
func (h *Host) Addresses(port int) []string {
	var out []string
	for _, n := range h.lan.networks {
		out = append(out, h.Address(n, port))
	}
	return out
}

// Cut silently cuts two hosts off from each other in both directions, on the given networks or on all.
func (l *LAN) Cut(a, b string, networks ...string) {
	l.set(true, networks, path{from: a, to: b}, path{from: b, to: a})
}

// Join ends a cut between two hosts.
func (l *LAN) Join(a, b string) { l.set(false, nil, path{from: a, to: b}, path{from: b, to: a}) }

// Reject is like Cut, but new connections are refused, as by a firewall that answers with ICMP "port unreachable".
func (l *LAN) Reject(a, b string) {
	l.Cut(a, b)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.networks {
		l.rejects[path{a, b, n}], l.rejects[path{b, a, n}] = true, true
	}
}

// CutOneWay silently drops all traffic in one direction between two hosts.
func (l *LAN) CutOneWay(from, to string, networks ...string) {
	l.set(true, networks, path{from: from, to: to})
}

// LoseLarge silently drops all messages larger than size to and from a host, like a switch port whose MTU is too small.
// A message is a packet, or a single write to a stream. Later data on a stream waits behind it, as behind a segment
// that TCP keeps retransmitting.
func (l *LAN) LoseLarge(name string, size int) {
	l.mu.Lock()
	l.holes[name] = size
	l.mu.Unlock()
}

// Isolate cuts a host off from all other existing hosts.
func (l *LAN) Isolate(name string, networks ...string) {
	for _, other := range l.others(name) {
		l.Cut(name, other, networks...)
	}
}

// Heal removes all cuts, or those of the named hosts.
func (l *LAN) Heal(names ...string) {
	if len(names) == 0 {
		l.mu.Lock()
		clear(l.cuts)
		clear(l.rejects)
		clear(l.holes)
		l.mu.Unlock()
		l.repath()
		return
	}
	for _, name := range names {
		l.mu.Lock()
		delete(l.holes, name)
		l.mu.Unlock()
		for _, other := range l.others(name) {
			l.set(false, nil, path{from: name, to: other}, path{from: other, to: name})
		}
	}
}

func (l *LAN) others(name string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for n := range l.hosts {
		if n != name {
			out = append(out, n)
		}
	}
	return out
}

func (l *LAN) set(cut bool, networks []string, paths ...path) {
	if len(networks) == 0 {
		networks = l.networks
	}
	l.mu.Lock()
	for _, p := range paths {
		for _, n := range networks {
			p.network = n
			delete(l.rejects, p)
			if cut {
				l.cuts[p] = true
			} else {
				delete(l.cuts, p)
			}
		}
	}
	l.mu.Unlock()
	l.repath()
}

// repath notifies streams and dialling callers that paths have changed.
func (l *LAN) repath() {
	l.mu.Lock()
	close(l.changed)
	l.changed = make(chan struct{})
	var streams []*half
	for h := range l.streams {
		streams = append(streams, h)
	}
	l.mu.Unlock()
	for _, h := range streams {
		h.repath()
	}
}

// PowerOff simulates a power failure: nothing leaves or reaches the host any more, its sockets are gone, and its peers
// are not notified. Code that runs on it gets errors from then on.
func (h *Host) PowerOff() {
	h.lan.mu.Lock()
	h.off = true
	h.lan.mu.Unlock()
	for _, s := range h.drop() {
		s.vanish()
	}
	h.lan.repath()
}

// PowerOn brings the host back, without sockets. Data that peers still send over an old connection is answered with a
// reset.
func (h *Host) PowerOn() {
	h.lan.mu.Lock()
	h.off = false
	h.lan.mu.Unlock()
	h.lan.repath()
}

// CloseAll closes all sockets of the host, as a kernel does for a process that was killed.
func (h *Host) CloseAll() {
	for _, s := range h.drop() {
		s.closeWrite()
		s.back.end(func() { s.back.gone = true })
		s.forget()
	}
}

// drop closes the listeners and packet sockets and lists the host's ends of streams.
func (h *Host) drop() []*half {
	h.lan.mu.Lock()
	var closers []io.Closer
	for _, ln := range h.listeners {
		closers = append(closers, ln)
	}
	for _, p := range h.packets {
		closers = append(closers, p)
	}
	var ends []*half
	for s := range h.lan.streams {
		if s.path.from == h.name {
			ends = append(ends, s)
		}
	}
	h.lan.mu.Unlock()
	for _, c := range closers {
		c.Close()
	}
	return ends
}

// Open reports whether each of two hosts reaches the other over some network.
func (l *LAN) Open(a, b string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.networks {
		if l.open(path{a, b, n}) && l.open(path{b, a, n}) {
			return true
		}
	}
	return false
}

// SetLoss drops packets (not streams) at random, with the given probability.
func (l *LAN) SetLoss(rate float64, seed uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loss, l.rng = rate, rand.New(rand.NewPCG(seed, seed))
}

// SetLinkLoss makes one host's link lose that share of everything, in both directions. Packets are dropped. A stream's
// data comes as late as TCP's retransmissions would bring it, and a lost SYN is repeated like any unanswered one.
func (l *LAN) SetLinkLoss(name string, rate float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lossy == nil {
		l.lossy = map[string]float64{}
	}
	l.lossy[name] = rate
}

// dropped draws whether a lossy link loses one packet. The lock must be held.
func (l *LAN) dropped(p path) bool {
	passes := (1 - l.lossy[p.from]) * (1 - l.lossy[p.to])
	return passes < 1 && p.from != p.to && l.rng.Float64() >= passes
}

// retransmissions draws how much later than usual one segment arrives. The lock must be held.
func (l *LAN) retransmissions(p path) (late time.Duration) {
	for timeout := leastRTO; late < userTimeout && l.dropped(p); timeout *= 2 {
		late += timeout
	}
	return late
}

// SetDelay sets the latency from sending to receiving. The default is none.
func (l *LAN) SetDelay(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.delay = d
}

// SetDistance adds a delay to everything that one host sends to, and receives from, the others.
func (l *LAN) SetDistance(name string, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.far == nil {
		l.far = map[string]time.Duration{}
	}
	l.far[name] = d
}

func (l *LAN) delayOn(p path) time.Duration {
	if p.from == p.to {
		return l.delay
	}
	return l.delay + l.far[p.from] + l.far[p.to]
}

// Packets returns how many packets were sent, and how many of them were lost to cuts, random loss or a full queue.
func (l *LAN) Packets() (sent, lost int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent, l.lost
}

// open reports whether the path carries traffic. The lock must be held.
func (l *LAN) open(p path) bool {
	from, to := l.hosts[p.from], l.hosts[p.to]
	return !l.cuts[p] && (from == nil || !from.off) && (to == nil || !to.off)
}

// fits reports whether a message of that size passes. The lock must be held.
func (l *LAN) fits(p path, size int) bool {
	for _, name := range []string{p.from, p.to} {
		if most, ok := l.holes[name]; ok && size > most && p.from != p.to {
			return false
		}
	}
	return true
}

// find resolves an address. The lock must be held.
func (l *LAN) find(address string) (h *Host, network, port string, err error) {
	ip, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, "", "", err
	}
	h = l.byIP[ip]
	if h == nil {
		return nil, "", "", &net.OpError{Op: "dial", Net: "tcp", Err: syscall.EHOSTUNREACH}
	}
	for n, a := range h.ips {
		if a == ip {
			network = n
		}
	}
	return h, network, port, nil
}

// local completes an address to listen on. An empty host means all networks. The lock must be held.
func (h *Host) local(address string) (string, error) {
	ip, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	if ip == "0.0.0.0" || ip == "::" {
		ip = ""
	}
	if ip != "" && h.lan.byIP[ip] != h {
		return "", &net.OpError{Op: "listen", Net: "tcp", Err: os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)}
	}
	if port == "0" {
		h.nextPort++
		port = strconv.Itoa(h.nextPort)
	}
	return net.JoinHostPort(ip, port), nil
}

// addr returns the net.Addr for an address. A wildcard becomes the address on the first network.
func (h *Host) addr(address string) *net.TCPAddr {
	ip, port, _ := net.SplitHostPort(address)
	if ip == "" {
		ip = h.ips[h.lan.networks[0]]
	}
	n, _ := strconv.Atoi(port)
	return &net.TCPAddr{IP: net.ParseIP(ip), Port: n}
}

// Listen listens for streams on host:port; an empty host means all networks, port 0 a free one.
func (h *Host) Listen(address string) (net.Listener, error) {
	h.lan.mu.Lock()
	defer h.lan.mu.Unlock()
	key, err := h.local(address)
	if err != nil {
		return nil, err
	}
	if h.listeners[key] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	ln := &listener{host: h, key: key, conns: make(chan net.Conn, listenBacklog), closed: make(chan struct{})}
	h.listeners[key] = ln
	return ln, nil
}

// Dial connects to host:port over the network of that address. During a cut it waits until the context is done. Like a
// kernel, it notices a heal only at its next SYN (1, 3, 7, ... seconds after the first).
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	for pause := time.Second; ; pause *= 2 {
		c, err := h.dialOnce(address)
		if c != nil || err != nil {
			return c, err
		}
		t := time.NewTimer(pause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		}
	}
}

// dialOnce sends one SYN. It returns nil, nil if there was no reply.
func (h *Host) dialOnce(address string) (net.Conn, error) {
	l := h.lan
	l.mu.Lock()
	to, network, port, err := l.find(address)
	if err != nil {
		l.mu.Unlock()
		return nil, err
	}
	rejected := l.rejects[path{h.name, to.name, network}] && !h.off && !to.off
	if to != h && !rejected && (!l.open(path{h.name, to.name, network}) || !l.open(path{to.name, h.name, network}) ||
		l.dropped(path{h.name, to.name, network}) || l.dropped(path{to.name, h.name, network})) {
		l.mu.Unlock()
		return nil, nil
	}
	ln := to.listeners[address]
	if ln == nil {
		ln = to.listeners[":"+port]
	}
	if ln == nil || rejected {
		l.mu.Unlock()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	h.nextPort++
	a := h.addr(net.JoinHostPort(h.ips[network], strconv.Itoa(h.nextPort)))
	b := to.addr(address)
	there, back := l.newHalf(h.name, to.name, network), l.newHalf(to.name, h.name, network)
	there.back, back.back = back, there
	delay := l.delayOn(there.path)
	l.mu.Unlock()
	time.Sleep(2 * delay)
	select {
	case ln.conns <- &stream{in: there, out: back, local: b, remote: a}:
		return &stream{in: back, out: there, local: a, remote: b}, nil
	default:
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
}

// ListenPacket opens a packet socket on host:port; an empty host means all networks, port 0 a free one.
func (h *Host) ListenPacket(address string) (net.PacketConn, error) {
	h.lan.mu.Lock()
	defer h.lan.mu.Unlock()
	key, err := h.local(address)
	if err != nil {
		return nil, err
	}
	if h.packets[key] != nil {
		return nil, &net.OpError{Op: "listen", Net: "udp", Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	p := &packetConn{host: h, key: key, in: make(chan packet, packetQueue), closed: make(chan struct{})}
	h.packets[key] = p
	return p, nil
}

type packet struct {
	data []byte
	from net.Addr
	at   time.Time
}

type packetConn struct {
	host   *Host
	key    string
	in     chan packet
	closed chan struct{}
	once   sync.Once
	rd     deadline
}

func (p *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case k := <-p.in:
		if wait := time.Until(k.at); wait > 0 {
			time.Sleep(wait)
		}
		return copy(b, k.data), k.from, nil
	case <-p.closed:
		return 0, nil, net.ErrClosed
	case <-p.rd.wait():
		return 0, nil, os.ErrDeadlineExceeded
	}
}

func (p *packetConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if isClosed(p.closed) {
		return 0, net.ErrClosed
	}
	l := p.host.lan
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent++
	dest, network, port, err := l.find(to.String())
	if err != nil {
		l.lost++
		return 0, err
	}
	q := dest.packets[to.String()]
	if q == nil {
		q = dest.packets[":"+port]
	}
	if q == nil || dest != p.host && (!l.open(path{p.host.name, dest.name, network}) || !l.fits(path{p.host.name, dest.name, network}, len(b)) ||
		l.rng.Float64() < l.loss || l.dropped(path{p.host.name, dest.name, network})) {
		l.lost++
		return len(b), nil
	}
	_, local, _ := net.SplitHostPort(p.key)
	n, _ := strconv.Atoi(local)
	from := &net.UDPAddr{IP: net.ParseIP(p.host.ips[network]), Port: n}
	select {
	case q.in <- packet{append([]byte(nil), b...), from, time.Now().Add(l.delayOn(path{p.host.name, dest.name, network}))}:
	default:
		l.lost++
	}
	return len(b), nil
}

func (p *packetConn) Close() error {
	p.once.Do(func() {
		p.host.lan.mu.Lock()
		if p.host.packets[p.key] == p {
			delete(p.host.packets, p.key)
		}
		p.host.lan.mu.Unlock()
		close(p.closed)
	})
	return nil
}

func (p *packetConn) LocalAddr() net.Addr {
	a := p.host.addr(p.key)
	return &net.UDPAddr{IP: a.IP, Port: a.Port}
}

func (p *packetConn) SetDeadline(t time.Time) error     { return p.SetReadDeadline(t) }
func (p *packetConn) SetReadDeadline(t time.Time) error { p.rd.set(t); return nil }
func (p *packetConn) SetWriteDeadline(time.Time) error  { return nil }
