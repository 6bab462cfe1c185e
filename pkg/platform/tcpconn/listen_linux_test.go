package tcpconn

import (
	"maps"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"testing"
	"time"
)

func listenerAt(t *testing.T, port uint16) Listener {
	t.Helper()
	all, err := listeners()
	check(t, err)
	i := slices.IndexFunc(all, func(l Listener) bool { return l.At.Port() == port })
	if i < 0 {
		t.Fatalf("port %d is not among %v", port, all)
	}
	return all[i]
}

// hung returns a listener that accepts nothing.
func hung(t *testing.T, address string) (net.Listener, netip.AddrPort) {
	l, err := net.Listen("tcp", address)
	check(t, err)
	t.Cleanup(func() { l.Close() })
	return l, l.Addr().(*net.TCPAddr).AddrPort()
}

func TestKnockLeavesNothingForTheApplication(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		_, at := hung(t, address)
		got, err := knock(t.Context(), netip.Addr{}, at.Addr(), []uint16{at.Port(), 9}, 30*time.Second)
		check(t, err)
		if want := (map[uint16]Answer{at.Port(): Open, 9: Closed}); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", at, got, want)
		}
		if l := listenerAt(t, at.Port()); l.Queued != 0 || l.At != at || l.Inode == 0 {
			t.Errorf("after the knock: %+v", l)
		}
	}
}

func TestFirewallIsToldFromClosedPort(t *testing.T) {
	nft := func(rules string) {
		t.Helper()
		if out, err := exec.Command("/usr/sbin/nft", rules).CombinedOutput(); err != nil {
			t.Skipf("no nftables here: %v: %s", err, out)
		}
	}
	nft("add table inet t; add chain inet t in { type filter hook input priority 0; }; add rule inet t in tcp dport 11 drop; " +
		"add rule inet t in tcp dport 12 reject; add rule inet t in tcp dport 13 reject with tcp reset")
	defer nft("delete table inet t")
	own := netip.MustParseAddr("127.0.0.1")
	for port, want := range map[uint16]struct {
		answer Answer
		resets bool
	}{10: {Closed, true}, 11: {Silent, false}, 12: {Silent, false}, 13: {Closed, false}} {
		before, err := countResets()
		check(t, err)
		got, err := knock(t.Context(), own, own, []uint16{port}, time.Second)
		check(t, err)
		after, err := countResets()
		check(t, err)
		if got[port] != want.answer || (after > before) != want.resets {
			t.Errorf("port %d: %s and %d resets, want %+v", port, got[port], after-before, want)
		}
	}
}

func TestConnectionWaitsUntilItIsAccepted(t *testing.T) {
	l, at := hung(t, "127.0.0.1:0")
	c, err := net.Dial("tcp", at.String())
	check(t, err)
	client := c.LocalAddr().(*net.TCPAddr).AddrPort()
	check(t, c.Close()) // a client that gives up stays in the queue
	waiting, err := unaccepted(at.Port())
	check(t, err)
	if !slices.Equal(waiting, []Conn{New(at, client)}) || listenerAt(t, at.Port()).Queued != 1 {
		t.Fatalf("waiting: %v", waiting)
	}
	accepted, err := l.Accept()
	check(t, err)
	defer accepted.Close()
	if waiting, err = unaccepted(at.Port()); err != nil || len(waiting) > 0 {
		t.Errorf("after the accept: %v, %v", waiting, err)
	}
}

// The kernel itself says which sockets exclude each other.
func TestExcludesAsTheKernelDoes(t *testing.T) {
	addresses := []string{"0.0.0.0:7000", "127.0.0.1:7000", "127.0.0.2:7000", "[::1]:7000", "127.0.0.1:7001"}
	listen := func(address string) (net.Listener, error) {
		if netip.MustParseAddrPort(address).Addr().Is4() {
			return net.Listen("tcp4", address)
		}
		return net.Listen("tcp", address)
	}
	for _, first := range append(addresses, "[::]:7000") {
		l, err := listen(first)
		check(t, err)
		for _, second := range addresses {
			other, err := listen(second)
			if got := (Listener{At: netip.MustParseAddrPort(first)}).Excludes(netip.MustParseAddrPort(second)); got != (err != nil) {
				t.Errorf("%s excludes %s: %v, but the kernel says %v", first, second, got, err)
			}
			if err == nil {
				other.Close()
			}
		}
		l.Close()
	}
}
