// Package ping sends pings: the echo requests of ICMP (RFC 792) and ICMPv6 (RFC 4443).
package ping

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

const (
	// tries is how many requests are spread over the wait, so that a lost packet is no failure.
	tries = 3

	small    = 24  // bytes of a request
	headroom = 128 // for the headers of a reply
)

// Ask pings the target along the system's routes, and reports whether it answered in time. The error says why no
// request could be sent. Only root may call it.
func Ask(ctx context.Context, target netip.Addr, wait time.Duration) (bool, error) {
	target = target.Unmap()
	conn, reply, err := open(target)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	request := newRequest(target.Is6(), small)
	var unsent error
	for range tries {
		_ = conn.SetDeadline(time.Now().Add(wait / tries))
		_, unsent = conn.Write(request)
		if awaitReply(conn, reply, request[4:]) {
			return true, nil
		}
		if ctx.Err() != nil {
			return false, nil
		}
	}
	return false, cause(unsent)
}

// open returns a socket for the target, and the type of its replies.
func open(target netip.Addr) (*net.IPConn, byte, error) {
	network, reply := "ip4:1", byte(ipv4.ICMPTypeEchoReply)
	if target.Is6() {
		network, reply = "ip6:58", byte(ipv6.ICMPTypeEchoReply)
	}
	conn, err := net.DialIP(network, nil, &net.IPAddr{IP: target.AsSlice(), Zone: target.Zone()})
	return conn, reply, cause(err)
}

// newRequest builds a request whose identifier, number and data are random, so that no other reply is taken for ours.
func newRequest(six bool, size int) []byte {
	random := make([]byte, size-4)
	rand.Read(random)
	m := icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.RawBody{Data: random}}
	if six {
		m.Type = ipv6.ICMPTypeEchoRequest // the kernel adds the checksum
	}
	b, _ := m.Marshal(nil) // a raw body cannot fail
	return b
}

// awaitReply reads until the reply comes, the deadline passes or the socket is closed.
func awaitReply(conn *net.IPConn, kind byte, body []byte) bool {
	buf := make([]byte, len(body)+headroom)
	for {
		n, _, err := conn.ReadFromIP(buf) // unlike Read, it removes the IPv4 header
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, net.ErrClosed):
			return false
		case err != nil: // a router's complaint about one packet, which may not be ours
		case n > 4 && buf[0] == kind && bytes.Equal(buf[4:n], body):
			return true
		}
	}
}

// cause removes the names of calls and addresses from an error.
func cause(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}
