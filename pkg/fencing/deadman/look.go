package deadman

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
)

// Look queries the deadman's state without sending settings. It displaces any connected agent, so use it only on a
// machine without one.
func Look(ctx context.Context, socket string) (Info, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", socket)
	if err != nil {
		return Info{}, err
	}
	c := &Client{conn: conn, requests: make(chan Request, 16), events: make(chan Event, 64), done: make(chan struct{}),
		waiting: map[uint32]chan wire.Code{}, known: make(chan struct{})}
	go c.read()
	defer func() { c.Close(); <-c.done }()
	if err := c.awaitInfo(ctx); err != nil {
		return Info{}, fmt.Errorf("%w within %v", ErrNoAnswer, answerTime.Round(time.Second))
	}
	return c.Info(), nil
}
