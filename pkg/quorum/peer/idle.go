package peer

import (
	"context"
	"errors"
	"time"
)

// A machine that crashes does not close its connections. If it is back before keepAlive has noticed, a connection to it
// still looks healthy, and its new kernel answers the next request with a reset. The caller then cannot tell whether
// the request was served, so it must not be resent. A ping is safe to resend, so a ping is sent first on an idle
// connection.

// trustFor is how long a connection needs no ping after receiving something from the other side. No machine reboots
// that fast.
const trustFor = 100 * time.Millisecond

// errStalled is the reason for closing a connection on which nothing has been received for the stall timeout.
var errStalled = errors.New("no answer")

// liveConn is like conn, but for requests: it returns a connection on which the other side has just been heard from. If
// the node is silent, the call fails as it would without the ping.
func (l *link) liveConn(ctx context.Context) (*clientConn, error) {
	for {
		c, err := l.conn(ctx)
		if err != nil || l.quick || !c.idle() { // quick calls are retried anyway, and must not wait
			return c, err
		}
		switch _, err := c.call(ctx, kindPing, "", nil); {
		case err == nil:
			return c, nil
		case ctx.Err() != nil, errors.Is(err, errStalled), silence(err):
			return nil, err
		default:
			l.down(c, err) // whoever ended the connection may not have got to this yet
		}
	}
}

// idle reports whether nothing has been received from the other side for trustFor.
func (c *clientConn) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.heardAt) >= trustFor
}
