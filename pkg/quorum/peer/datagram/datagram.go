package datagram

import (
	"context"
	"crypto/rand"
	"errors"
	"strconv"
	"sync"
	"time"
)

const pause = 70 * time.Millisecond // between two tries

// FewTries fail only once in 250 if half of the round trips are lost. ManyTries take five seconds.
const FewTries, ManyTries = 8, 70

// ErrNoAnswer leaves it unknown whether the request was served.
var ErrNoAnswer = errors.New("no datagram was answered")

// A Member is the node that makes and serves the calls. None of its methods may block.
type Member interface {
	Sign(message []byte) (certificate, signature []byte, err error)
	// Verify returns an error unless that node has signed, and may connect to this one.
	Verify(node string, certificate, message, signature []byte) error
	// Send reports whether the node has an address for datagrams.
	Send(node string, packet []byte) bool
	// Serve calls answer at most once, from any goroutine.
	Serve(from, method string, body []byte, answer func([]byte))
}

// Calls is one node's end of all calls by datagram. It is safe for concurrent use.
type Calls struct {
	node, epoch string
	member      Member
	served      served

	mu      sync.Mutex
	waiting map[call]chan<- packet
	tickets map[string]string // the newest of each node
}

// A call is known by the other node and its ID.
type call struct{ node, id string }

// New returns the Calls of a node in one epoch of the cluster.
func New(node string, epoch uint64, member Member) *Calls {
	return &Calls{node: node, epoch: strconv.FormatUint(epoch, 10), member: member, waiting: map[call]chan<- packet{}, tickets: map[string]string{}}
}

// Call returns the node's answer. A failure of its handler looks like silence.
func (c *Calls) Call(ctx context.Context, node, method string, body []byte, tries int) ([]byte, error) {
	key, replies := call{node, rand.Text()}, make(chan packet, FewTries)
	c.mu.Lock()
	c.waiting[key] = replies
	ticket := c.tickets[node]
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.waiting, key)
	}()
	for range tries {
		request, err := c.sign(packet{kind: kindRequest, to: node, id: key.id, ticket: ticket, method: method, body: string(body)})
		if err != nil {
			return nil, err
		}
		if !c.member.Send(node, request) {
			break
		}
		select {
		case reply := <-replies:
			if reply.kind == kindAnswer {
				return []byte(reply.body), nil
			}
			ticket = reply.ticket
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return nil, ErrNoAnswer
}

// Receive takes a packet from the carrier, or says why it is refused. It neither blocks nor keeps b.
func (c *Calls) Receive(b []byte) error {
	p, err := c.open(b)
	if err != nil {
		return err
	}
	if p.kind == kindRequest {
		c.serve(p)
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case c.waiting[call{p.from, p.id}] <- p:
		c.tickets[p.from] = p.ticket
	default: // the call is over
	}
	return nil
}
