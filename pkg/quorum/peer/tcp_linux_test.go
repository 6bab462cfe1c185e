package peer

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// Both ends of a real connection time out after userTimeout, send without delay and with priority, and use keep-alives.
func TestSocketOptions(t *testing.T) {
	l, err := listenTCP("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	accepted := make(chan net.Conn, 1)
	go func() {
		c, _ := l.Accept()
		accepted <- c
	}()
	c, err := dialTCP(context.Background(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s := <-accepted
	defer s.Close()
	for name, end := range map[string]net.Conn{"dialled": c, "accepted": s} {
		for _, o := range []struct {
			name        string
			level, opt  int
			want, least int
		}{
			{"TCP_MAXSEG", unix.IPPROTO_TCP, unix.TCP_MAXSEG, segment - 12, 0}, // minus the timestamps in each packet
			{"TCP_USER_TIMEOUT", unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 30000, 0},
			{"TCP_THIN_LINEAR_TIMEOUTS", unix.IPPROTO_TCP, unix.TCP_THIN_LINEAR_TIMEOUTS, 1, 0},
			{"IP_TOS", unix.IPPROTO_IP, unix.IP_TOS, 0xc0, 0},
			{"SO_PRIORITY", unix.SOL_SOCKET, unix.SO_PRIORITY, 6, 0},
			{"TCP_NODELAY", unix.IPPROTO_TCP, unix.TCP_NODELAY, 0, 1},
			{"SO_KEEPALIVE", unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0, 1},
			{"TCP_KEEPIDLE", unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 2, 0},
		} {
			raw, err := end.(*net.TCPConn).SyscallConn()
			if err != nil {
				t.Fatal(err)
			}
			var got int
			var serr error
			if err := raw.Control(func(fd uintptr) { got, serr = unix.GetsockoptInt(int(fd), o.level, o.opt) }); err != nil || serr != nil {
				t.Fatal(err, serr)
			}
			if got != o.want && o.least == 0 || got < o.least {
				t.Errorf("%s end: %s is %d", name, o.name, got)
			}
		}
	}
}

// A connection uses the configured source address or, if the machine lacks it, one that the system chooses.
func TestDialSource(t *testing.T) {
	l, err := listenTCP("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for from, want := range map[string]string{"": "127.0.0.1", "127.0.0.9": "127.0.0.9", "192.0.2.77": "127.0.0.1"} {
		source, _ := netip.ParseAddr(from)
		c, err := Dialer(func(string) netip.Addr { return source })(t.Context(), l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if got := netip.MustParseAddrPort(c.LocalAddr().String()).Addr().String(); got != want {
			t.Errorf("from %q: %s, wanted %s", from, got, want)
		}
		_ = c.Close()
	}
}

// A backup's image may wait longer for its reader, and must not share the priority of heartbeats.
func TestBulkStreamIsPatientAndOrdinary(t *testing.T) {
	c := newCluster(t, nil, "n1", "n2")
	defer c.peers["n1"].Close()
	defer c.peers["n2"].Close()
	listener := c.peers["n2"].Listener(ProtoBulk)
	near, err := c.peers["n1"].Dial(t.Context(), "n2", ProtoBulk)
	if err != nil {
		t.Fatal(err)
	}
	far, err := listener.Accept()
	if err != nil || PeerOf(far) != "n1" {
		t.Fatal(far, err)
	}
	for _, end := range []net.Conn{near, far} {
		timeout, class := 0, -1
		_ = socketOf(end.(*tls.Conn).NetConn().(*tracked).Conn).Control(func(fd uintptr) {
			timeout, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
			class, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_TOS)
		})
		if timeout != int(imageStall.Milliseconds()) || class != 0 {
			t.Errorf("timeout %d ms, class %#x", timeout, class)
		}
	}
}
