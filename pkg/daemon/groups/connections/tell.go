package connections

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

const (
	tellLimit = 2 * time.Second // timeout for one message to another node
	tellAgain = 5 * time.Second // retry delay after an unanswered message
)

type streamKey struct {
	node    string
	address netip.Addr
}

// A stream tracks what has been sent to one node about one address.
type stream struct {
	number uint64    // of the next message
	whole  bool      // the node has all connections of the last scan
	busy   bool      // a message is in flight
	at     time.Time // of the last message
	after  time.Time // nothing is sent before this time
}

// tell sends the changes to the nodes that may take the addresses over next. It does not wait. The caller holds the
// lock.
func (c *Connections) tell(held []address, news changes) {
	current := make(map[streamKey]bool, len(c.streams))
	for _, a := range held {
		own := news.of(a.ip)
		for _, node := range a.next {
			key := streamKey{node, a.ip}
			current[key] = true
			s := c.streams[key]
			if s == nil {
				s = &stream{}
				c.streams[key] = s
			}
			c.send(key, s, own)
		}
	}
	for key := range c.streams {
		if !current[key] {
			delete(c.streams, key)
		}
	}
}

// of returns the changes of one address.
func (n changes) of(ip netip.Addr) changes {
	other := func(c tcpconn.Conn) bool { return c.Local().Addr() != ip }
	return changes{slices.DeleteFunc(slices.Clone(n.opened), other), slices.DeleteFunc(slices.Clone(n.closed), other)}
}

// send starts sending the changes, or the full list if the node has missed some. The caller holds the lock.
func (c *Connections) send(key streamKey, s *stream, news changes) {
	changed := len(news.opened)+len(news.closed) > 0
	switch {
	case s.busy, time.Now().Before(s.after):
		s.whole = s.whole && !changed
		return
	case s.whole && !changed && time.Since(s.at) < scanSeldom:
		return
	}
	m := message{Address: key.address.String(), Run: c.run, Number: s.number, Whole: !s.whole}
	if m.Whole {
		news = changes{opened: c.open.of(key.address)}
	}
	list := messages(m, news)
	s.busy, s.whole, s.at, s.number = true, true, time.Now(), s.number+uint64(len(list))
	c.Go(func(ctx context.Context) {
		known, err := c.sendAll(ctx, key.node, list)
		c.mu.Lock()
		defer c.mu.Unlock()
		s.busy = false
		s.whole = s.whole && known
		if err != nil {
			s.after = time.Now().Add(tellAgain)
		}
	})
}

// sendAll sends the messages in order, and reports whether the node understood them all.
func (c *Connections) sendAll(ctx context.Context, node string, list []message) (known bool, err error) {
	for _, m := range list {
		ctx, cancel := context.WithTimeout(ctx, tellLimit)
		a, err := member.Ask[answer](ctx, c.Member, node, rpcConnections, m)
		cancel()
		if err != nil || a.Again {
			return false, err
		}
	}
	return true, nil
}

// tellClosed reports closed connections to the nodes that track the address. The caller holds the lock.
func (c *Connections) tellClosed(ip netip.Addr, closed []tcpconn.Conn) {
	for key, s := range c.streams {
		if key.address == ip && s.whole && len(closed) > 0 {
			c.send(key, s, changes{closed: closed})
		}
	}
}
