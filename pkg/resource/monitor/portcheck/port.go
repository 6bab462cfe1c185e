package portcheck

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

const (
	// loopbackLimit is ample for a handshake that never leaves the kernel.
	loopbackLimit = 250 * time.Millisecond
	// oneOfSeveral keeps a dead address of another host from using up the time of its other addresses.
	oneOfSeveral = time.Second
	// The kernel is asked about a connection after firstPause, and then less and less often.
	firstPause, longestPause = 20 * time.Millisecond, 500 * time.Millisecond
)

// connect opens a connection. With fromLoopback it comes from 127.0.0.1 or ::1 if that works: MySQL and MariaDB block
// any other address after 100 connections that did not log in, and the node's own clients with it.
func connect(ctx context.Context, to netip.AddrPort, fromLoopback, brief bool) (*net.TCPConn, error) {
	if fromLoopback {
		from := loopback6
		if to.Addr().Is4() {
			from = loopback4
		}
		d := net.Dialer{Timeout: loopbackLimit, KeepAlive: -1}
		// It fails for a port that is forwarded to a container, which cannot answer to the loopback address.
		if conn, err := d.DialTCP(ctx, "tcp", netip.AddrPortFrom(from, 0), to); err == nil {
			return conn, nil
		}
	}
	d := net.Dialer{KeepAlive: -1}
	if brief {
		d.Timeout = oneOfSeveral
	}
	return d.DialTCP(ctx, "tcp", netip.AddrPort{}, to)
}

// awaitAccept finds out whether a process takes the connection, and closes it. The kernel completes connections for a
// process that hangs. Most servers greet, or hang up when the client does; about the others the kernel is asked.
func awaitAccept(ctx context.Context, conn *net.TCPConn, to netip.AddrPort) Result {
	defer conn.Close()
	from := conn.LocalAddr().(*net.TCPAddr).AddrPort()
	_ = conn.CloseWrite() // if the server has already hung up, the read shows it
	greeting := make([]byte, 1024)
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		_ = conn.SetReadDeadline(time.Now().Add(pause)) // it fails only on a closed connection
		_, err := conn.Read(greeting)
		switch {
		case errors.Is(err, syscall.ECONNRESET): // a server may hang up like this, and so does a port that closes
			return result(Well, "%s is open", to)
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return result(Well, "%s accepts connections", to)
		}
		switch queued, known := inQueue(from, to); {
		case !known:
			return result(Well, "%s is open", to)
		case !queued:
			return result(Well, "%s accepts connections", to)
		case ctx.Err() != nil:
			return result(Silent, "%s is open, but no process accepted the connection in time", to)
		}
	}
}
