package ping

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"syscall"
	"time"
)

const (
	header4, header6 = 20, 40
	largestFrame     = 9216
	maxUnread        = 256
)

// A Meter sends single pings, to measure a path. Only root may use it.
type Meter struct{}

// FullSize returns the MTU of the interface whose subnet has the target, or 0 if the target lies behind a router.
func (Meter) FullSize(target netip.Addr) int {
	all, _ := net.Interfaces() // without them, the size is not known
	for _, i := range all {
		if i.Flags&(net.FlagUp|net.FlagLoopback) != net.FlagUp {
			continue
		}
		addresses, _ := i.Addrs()
		for _, a := range addresses {
			if subnet, ok := a.(*net.IPNet); ok && subnet.Contains(target.AsSlice()) {
				return min(i.MTU, largestFrame)
			}
		}
	}
	return 0
}

// Ping sends one packet of that size, or a small one for 0, and reports whether it was answered. The error says why it
// could not be sent. An answer counts even if this process is too busy to read it in time.
func (Meter) Ping(ctx context.Context, target netip.Addr, size int, wait time.Duration) (bool, error) {
	target = target.Unmap()
	conn, reply, err := open(target)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	header := header4
	if target.Is6() {
		header = header6
	}
	request := newRequest(target.Is6(), max(small, size-header)&^1)
	if _, err := conn.Write(request); err != nil {
		return false, cause(err)
	}
	_ = conn.SetDeadline(time.Now().Add(wait))
	return awaitReply(conn, reply, request[4:]) || unreadReply(conn, reply, request[4:]), ctx.Err()
}

// unreadReply searches what the socket has received, which Go does not read once a deadline has passed.
func unreadReply(conn *net.IPConn, kind byte, body []byte) (found bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	buf := make([]byte, len(body)+headroom)
	_ = raw.Control(func(fd uintptr) {
		for range maxUnread {
			n, err := syscall.Read(int(fd), buf) // the socket does not block
			if err != nil {
				return
			}
			if found = n >= len(body)+4 && buf[n-len(body)-4] == kind && bytes.HasSuffix(buf[:n], body); found {
				return
			}
		}
	})
	return found
}
