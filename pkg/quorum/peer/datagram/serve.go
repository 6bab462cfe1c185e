package datagram

import (
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A ticket is handed out for ticketLife, and is valid for twice as long.
	ticketLife = 2 * time.Second
	// mostCalls are served on one ticket. That is several times what 32 nodes ask.
	mostCalls = 2048
)

// served remembers the calls that came with the valid tickets.
type served struct {
	mu      sync.Mutex
	tickets []ticket // the newest last
}

type ticket struct {
	text    string
	made    time.Time
	answers map[call]*answer
}

// An answer is a signed packet, or nil until the handler has made one.
type answer = atomic.Pointer[[]byte]

// admit returns the place of a request's answer, or nil if it is refused. It also returns the ticket to use from now
// on.
func (s *served) admit(request packet) (a *answer, first bool, next string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tickets = slices.DeleteFunc(s.tickets, func(t ticket) bool { return time.Since(t.made) >= 2*ticketLife })
	if len(s.tickets) == 0 || time.Since(s.tickets[len(s.tickets)-1].made) >= ticketLife {
		s.tickets = append(s.tickets, ticket{rand.Text(), time.Now(), map[call]*answer{}})
	}
	key := call{request.from, request.id}
	for _, t := range s.tickets {
		if t.text != request.ticket {
			continue
		}
		if first = t.answers[key] == nil && len(t.answers) < mostCalls; first {
			t.answers[key] = new(answer)
		}
		a = t.answers[key]
	}
	return a, first, s.tickets[len(s.tickets)-1].text
}

// serve runs the handler for the first copy of a request, and repeats its answer for the others.
func (c *Calls) serve(request packet) {
	a, first, next := c.served.admit(request)
	reply := packet{kind: kindTicket, to: request.from, id: request.id, ticket: next}
	switch {
	case a == nil:
		if b, err := c.sign(reply); err == nil {
			c.member.Send(request.from, b)
		}
	case first:
		c.member.Serve(request.from, request.method, []byte(request.body), func(body []byte) {
			reply.kind, reply.body = kindAnswer, string(body)
			if b, err := c.sign(reply); err == nil {
				a.Store(&b)
				c.member.Send(request.from, b)
			}
		})
	case a.Load() != nil:
		c.member.Send(request.from, *a.Load())
	}
}
