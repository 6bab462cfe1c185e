package pgserver

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// DeafAddress returns the primary's address if the running server would not answer there, or "". It asks the kernel,
// because a server skips those of listen_addresses that the machine lacks at its start.
func (l Layout) DeafAddress() string {
	sight, _ := l.Dir().Look()
	address, err1 := netip.ParseAddr(l.service())
	port, err2 := strconv.Atoi(sight.Port)
	if err1 != nil || err2 != nil || !sight.Ready {
		return ""
	}
	list := tcpconn.Kernel().Listeners
	if list == nil {
		return ""
	}
	listeners, err := list()
	if err != nil || slices.ContainsFunc(listeners, func(x tcpconn.Listener) bool { // the server's IPv6 sockets take no IPv4
		return int(x.At.Port()) == port && x.At.Addr().Is4() == address.Is4() && x.Serves(address)
	}) {
		return ""
	}
	return address.String()
}

// WouldMiss returns the primary's address if a server that the cluster starts with that listen_addresses would not answer
// there. It returns "" if it would, or if that is not known.
func (l Layout) WouldMiss(ctx context.Context, listen string) string {
	const limit = 500 * time.Millisecond
	address, err := netip.ParseAddr(l.service())
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, name := range splitList(listen) {
		if name == "*" {
			return ""
		}
		found, err := resolve(ctx, name)
		if err != nil || slices.ContainsFunc(found, func(a netip.Addr) bool {
			return a.IsUnspecified() && a.Is4() == address.Is4() || a == address && (canBindAbsent(address) || isLocal(address))
		}) {
			return ""
		}
	}
	return address.String()
}

// listenAddresses returns those of the next start by the cluster.
func (l Layout) listenAddresses() []string {
	return splitList(cmp.Or(optionSettings(l.startOptions())["listen_addresses"], l.Settings["listen_addresses"]))
}

func isLocal(address netip.Addr) bool {
	own, _ := net.InterfaceAddrs()
	return address.IsLoopback() || address.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr() == address.WithZone("")
	})
}

// ownAddress returns an address at which the running server answers and no other does, or "". The first one of the
// server may be on another node.
func (l Layout) ownAddress(s Sight) string {
	for _, name := range append([]string{s.Address}, splitList(l.Settings["listen_addresses"])...) {
		name = cmp.Or(map[string]string{"*": "127.0.0.1", "0.0.0.0": "127.0.0.1", "localhost": "127.0.0.1", "::": "::1"}[name], name)
		if address, err := netip.ParseAddr(name); err != nil || isLocal(address) {
			return name
		}
	}
	return ""
}

// A server binds its addresses only at its start, and then it is a standby, whose node lacks the service address. So the
// kernel is told for that moment to allow it. The server listens on nothing but what the administrator has listed.

const (
	absentIPv4 = "/proc/sys/net/ipv4/ip_nonlocal_bind"
	absentIPv6 = "/proc/sys/net/ipv6/ip_nonlocal_bind"
	// bindLimit is for a server that is slow to get its memory. Its start goes on afterwards.
	bindLimit = time.Minute
)

func canBindAbsent(address netip.Addr) bool {
	path := absentIPv4
	if address.Is6() {
		path = absentIPv6
	}
	if f, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
		return f.Close() == nil
	}
	value, _ := os.ReadFile(path)
	return strings.TrimSpace(string(value)) == "1"
}

// binding counts the servers that are about to bind, and lists the kernel's switches that were turned on for them.
var binding struct {
	sync.Mutex
	servers  int
	switches []string
}

// allowAbsentAddresses lets the server that is about to start bind addresses that this node lacks. That ends when the
// server has its sockets, or with done. If the kernel refuses, DeafAddress shows the result.
func (l Layout) allowAbsentAddresses(ctx context.Context) (done func()) {
	if !slices.ContainsFunc(l.listenAddresses(), func(name string) bool {
		address, err := netip.ParseAddr(name)
		return name != "*" && name != "localhost" && (err != nil || !isLocal(address))
	}) {
		return func() {}
	}
	binding.Lock()
	defer binding.Unlock()
	binding.servers++
	for _, path := range []string{absentIPv4, absentIPv6} {
		if value, _ := os.ReadFile(path); strings.TrimSpace(string(value)) == "0" && os.WriteFile(path, []byte("1"), 0) == nil {
			binding.switches = append(binding.switches, path)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, bindLimit)
	ended := make(chan struct{})
	context.AfterFunc(ctx, GuardPanic(ctx, func() {
		defer close(ended)
		binding.Lock()
		defer binding.Unlock()
		if binding.servers--; binding.servers == 0 {
			for _, path := range binding.switches {
				_ = os.WriteFile(path, []byte("0"), 0) // it has just been writable
			}
			binding.switches = nil
		}
	}))
	go GuardPanic(ctx, func() { // it may hang on the data's disk
		defer cancel()
		for sleep.For(ctx, poll) == nil {
			if s, _ := l.Dir().Look(); s.bound {
				return
			}
		}
	})()
	return func() { cancel(); <-ended }
}
