package tcpconn

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// TestMain runs the tests in their own network namespace, which has only a loopback interface.
func TestMain(m *testing.M) {
	inside, status := executortest.InNamespaces()
	if !inside {
		os.Exit(status)
	}
	if err := loopbackUp(); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

func loopbackUp() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}

// A service listens on an address of this machine and keeps the connections that it accepts.
type service struct {
	at   netip.AddrPort
	open chan *net.TCPConn
}

// serve starts listening. If the address is given only to the client, the socket is dual-stack.
func serve(t testing.TB, listen string) *service {
	t.Helper()
	l, err := net.Listen("tcp", listen)
	check(t, err)
	t.Cleanup(func() { l.Close() })
	s := &service{at: l.Addr().(*net.TCPAddr).AddrPort(), open: make(chan *net.TCPConn, 20_000)}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.open <- c.(*net.TCPConn)
		}
	}()
	return s
}

// connect returns both ends of a new connection.
func (s *service) connect(t testing.TB, address string) (client, server *net.TCPConn) {
	t.Helper()
	c, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(address), s.at.Port())))
	check(t, err)
	t.Cleanup(func() { c.Close() })
	server = <-s.open
	t.Cleanup(func() { server.Close() })
	return c, server
}

// vanish drops a connection as a machine crash does, without notifying the other end.
func vanish(t testing.TB, c *net.TCPConn) {
	t.Helper()
	raw, err := c.SyscallConn()
	check(t, err)
	var failed error
	check(t, raw.Control(func(fd uintptr) { failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, 1) }))
	check(t, failed)
	check(t, c.Close())
}

func ends(c *net.TCPConn) Conn {
	return New(c.LocalAddr().(*net.TCPAddr).AddrPort(), c.RemoteAddr().(*net.TCPAddr).AddrPort())
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var addresses = []struct{ name, listen, address string }{
	{"IPv4", "127.0.0.2:0", "127.0.0.2"}, {"IPv4 and a socket for both", "[::]:0", "127.0.0.3"}, {"IPv6", "[::1]:0", "::1"},
}

// One segment tells a waiting client that its connection's machine is gone. A client with a live connection notices
// nothing.
func TestClientsOnDeadConnectionsAreReset(t *testing.T) {
	for _, a := range addresses {
		t.Run(a.name, func(t *testing.T) {
			s := serve(t, a.listen)
			client, server := s.connect(t, a.address)
			other, alive := s.connect(t, a.address)
			dead := ends(server)
			vanish(t, server)
			check(t, client.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
			if _, err := client.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("the client does not wait: %v", err)
			}
			check(t, SendACKs([]Conn{dead, ends(alive)}, 1<<30))
			check(t, client.SetReadDeadline(time.Now().Add(10*time.Second)))
			if _, err := client.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the client of the dead connection gets %v", err)
			}
			_, err := alive.Write([]byte("x"))
			check(t, err)
			check(t, other.SetReadDeadline(time.Now().Add(10*time.Second)))
			if _, err := other.Read(make([]byte, 1)); err != nil {
				t.Errorf("the other client was disturbed: %v", err)
			}
		})
	}
}

// The firewall rules apply only in the test's own network namespace.
func TestClientsThatDropInvalidPacketsAreReset(t *testing.T) {
	nft := func(rules string) error {
		c := exec.Command("nft", "-f", "-")
		c.Stdin = strings.NewReader(rules)
		return c.Run()
	}
	if err := nft("table inet strict {\nchain in {\ntype filter hook input priority 0\nct state invalid drop\n}\n}\n"); err != nil {
		t.Skipf("nft cannot track connections here: %v", err)
	}
	defer nft("delete table inet strict\n")
	s := serve(t, "127.0.0.2:0")
	var clients []*net.TCPConn
	var dead []Conn
	for range 100 {
		client, server := s.connect(t, "127.0.0.2")
		clients, dead = append(clients, client), append(dead, ends(server))
		vanish(t, server)
	}
	for _, number := range Numbers(0) {
		check(t, SendACKs(dead, number))
	}
	for i, client := range clients {
		check(t, client.SetReadDeadline(time.Now().Add(10*time.Second)))
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("client %d gets %v", i, err)
		}
	}
}

func TestNothingIsSentFromForeignAddress(t *testing.T) {
	for _, address := range []string{"192.0.2.1", "2001:db8::1"} {
		c := New(netip.AddrPortFrom(netip.MustParseAddr(address), 80), netip.MustParseAddrPort("127.0.0.1:4000"))
		if err := SendACKs([]Conn{c}, 0); !errors.Is(err, unix.EADDRNOTAVAIL) {
			t.Errorf("from %s: %v", address, err)
		}
	}
}

func TestListAndClose(t *testing.T) {
	for _, a := range addresses {
		t.Run(a.name, func(t *testing.T) {
			before, err := countOpened()
			check(t, err)
			s, another := serve(t, a.listen), serve(t, "127.0.0.9:0")
			client, server := s.connect(t, a.address)
			half, asks := s.connect(t, a.address)
			check(t, half.CloseWrite()) // it still waits for an answer
			done, gone := s.connect(t, a.address)
			check(t, errors.Join(gone.Close(), done.Close()))
			stays, kept := another.connect(t, "127.0.0.9")
			if n, err := countOpened(); err != nil || n < before+8 {
				t.Errorf("%d connections were opened before, %d now (%v)", before, n, err)
			}
			address := netip.MustParseAddr(a.address)
			// The client ends have the same address on ::1, and the other service may get the same port.
			ours := func(list []Conn) (out []Conn) {
				for _, c := range list {
					if c.Local() == netip.AddrPortFrom(address, s.at.Port()) {
						out = append(out, c)
					}
				}
				return out
			}
			same := func(what string, got []Conn, want ...Conn) {
				t.Helper()
				if len(got) != len(want) || slices.ContainsFunc(want, func(c Conn) bool { return !slices.Contains(got, c) }) {
					t.Errorf("%s: %v, want %v", what, got, want)
				}
			}
			list, err := listOpen([]netip.Addr{netip.MustParseAddr("192.0.2.1"), address, netip.MustParseAddr("2001:db8::1")})
			check(t, err)
			same("open", ours(list), ends(server), ends(asks))
			if slices.Contains(list, ends(kept)) {
				t.Errorf("a connection of another address is listed: %v", list)
			}
			both, err := listOpen([]netip.Addr{address, netip.MustParseAddr("127.0.0.9")})
			check(t, err)
			same("open, of two addresses", ours(both), ends(server), ends(asks))
			if !slices.Contains(both, ends(kept)) {
				t.Errorf("the other address is missing: %v", both)
			}

			open, closed, err := closeAll(t.Context(), address)
			check(t, err)
			same("open before the end", ours(open), ends(server), ends(asks))
			if closed < 2 {
				t.Errorf("%d were closed", closed)
			}
			for _, c := range []*net.TCPConn{client, half} {
				check(t, c.SetReadDeadline(time.Now().Add(10*time.Second)))
				if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("a client gets %v", err)
				}
			}
			list, err = listOpen([]netip.Addr{address})
			check(t, err)
			same("open after the end", ours(list))
			_, err = kept.Write([]byte("x"))
			check(t, err)
			if _, err := stays.Read(make([]byte, 1)); err != nil {
				t.Errorf("a connection of another address was closed: %v", err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if _, n, err := closeAll(ctx, netip.MustParseAddr("127.0.0.9")); n != 0 || !errors.Is(err, context.Canceled) {
				t.Errorf("without time: %d closed, %v", n, err)
			}
		})
	}
}

func TestOpenedRejectsUnreadableInput(t *testing.T) {
	for _, text := range []string{"", "Tcp: ActiveOpens PassiveOpens\n", "Tcp: ActiveOpens PassiveOpens\nTcp: 1\n", "Tcp: ActiveOpens PassiveOpens\nTcp: 1 x\n", "Tcp: A\nTcp: 1\n"} {
		if n, err := opened([]byte(text)); err == nil {
			t.Errorf("%q: %d", text, n)
		}
	}
}

// used reports the CPU time of one benchmark run, because other processes may keep the machine busy.
func used(b *testing.B) func() {
	took := func() time.Duration {
		var u unix.Rusage
		check(b, unix.Getrusage(unix.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := took()
	return func() { b.ReportMetric(float64((took()-before).Microseconds())/float64(b.N), "cpu-us/op") }
}

// BenchmarkList measures a scan of 20,000 connections.
func BenchmarkList(b *testing.B) {
	var limit unix.Rlimit
	check(b, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	limit.Cur = limit.Max
	check(b, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit))
	s := serve(b, "127.0.0.2:0")
	for range min(20_000, int(limit.Max)/2-100) {
		s.connect(b, "127.0.0.2")
	}
	address := []netip.Addr{netip.MustParseAddr("127.0.0.2")}
	defer used(b)()
	for b.Loop() {
		list, err := listOpen(address)
		if err != nil || len(list) < 5_000 {
			b.Fatal(len(list), err)
		}
	}
}

func BenchmarkListNothing(b *testing.B) {
	address := []netip.Addr{netip.MustParseAddr("127.0.0.2")}
	defer used(b)()
	for b.Loop() {
		_, err := listOpen(address)
		check(b, err)
	}
}

func BenchmarkOpened(b *testing.B) {
	defer used(b)()
	for b.Loop() {
		_, err := countOpened()
		check(b, err)
	}
}
