// Package portcheck asks a TCP port or a URL once, for monitors and conditions. It uses no proxy, follows no redirect
// to another host, and never takes an answer from a service address that another node has.
package portcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

// A State is the kind of a result.
type State int

// The states.
const (
	Well   State = iota
	Closed       // nothing listens
	Silent       // the time ran out
	Wrong        // the service answered, but not with success
	// Absent means that this node lacks the service address, and that nothing answers at its other addresses.
	Absent
	// Unknown means that the question could not be put, so that nothing speaks for stopping the service.
	Unknown
)

// A Result is the outcome of one question. Its sentence has no secret, and no text that the service has chosen.
type Result struct {
	State    State
	Sentence string
	// Busy means that the question has failed while the server sent data to its clients.
	Busy bool

	status     int // of an HTTP answer
	securePort int // to which the answer redirects, if it names the same URL with https
}

func result(s State, format string, args ...any) Result {
	return Result{State: s, Sentence: fmt.Sprintf(format, args...)}
}

// A Question says what to ask, and where.
type Question struct {
	endpoint.Endpoint
	Place endpoint.Place
	// EveryNode means that the service runs on standbys too. All of the node's addresses then count on the holder as
	// well. Otherwise a service could pass on each node until it gets the group, which would then move for ever.
	EveryNode bool
	// Follow allows a redirect to the same URL with https to be followed. It is for checks that can stop nothing.
	Follow bool
}

// lately is how far back data counts that a server has sent before it refused a question.
const lately = 2 * time.Second

// A Checker asks. The zero value uses this machine's interfaces and resolver.
type Checker struct {
	// Local lists the addresses that the node has now.
	Local func() ([]netip.Addr, error)
	// Resolve looks up a host's name.
	Resolve func(ctx context.Context, name string) ([]netip.Addr, error)
}

// Ask puts the question. The caller must limit the time with the context.
func (c Checker) Ask(ctx context.Context, q Question) Result {
	port, url := q.Port, endpoint.URL{}
	if q.URL != "" {
		var err error
		if url, err = endpoint.ParseURL(q.URL); err != nil {
			return result(Unknown, "%v", err)
		}
		port = url.Port
	}
	r, err := c.route(ctx, q)
	if err != nil {
		return result(Unknown, "%s could not be asked: %v", q.Endpoint, err)
	}
	var first error
	for i, a := range r.try {
		to := netip.AddrPortFrom(a, uint16(port))
		began := time.Now()
		conn, err := connect(ctx, to, q.URL == "" && r.here, !r.here && i < len(r.try)-1)
		switch {
		case err == nil:
			from := conn.LocalAddr().(*net.TCPAddr).AddrPort()
			var answer Result
			if q.URL != "" {
				answer = askURL(ctx, conn, url, q.Endpoint.String())
			} else {
				answer = awaitAccept(ctx, conn, to)
			}
			if q.Follow && answer.securePort != 0 {
				// Holder and standby must ask alike, or an error on all nodes would move the group back and forth.
				if r.itself {
					a = loopback4
				}
				at := netip.AddrPortFrom(a, uint16(answer.securePort))
				if second, local, counts := follow(ctx, at, url, q.Endpoint.String()); counts {
					answer, from, to = second, local, at
				}
			}
			if answer.State != Silent || !r.here {
				answer.Busy = answer.State == Wrong && q.EveryNode && r.here && stillAnswers(to.Port(), lately)
				return answer
			}
			switch queued, _ := inQueue(from, to); {
			case queued && stillServes(to.Port(), time.Since(began)):
				return full(to)
			case !queued && stillAnswers(to.Port(), time.Since(began)): // the request waits in a queue of the server's own
				answer = result(Unknown, "%s, but the server sends data to its clients; look at its limits and its backends", answer.Sentence)
				answer.Busy = true
			}
			return answer
		case r.here && (ctx.Err() != nil || timedOut(err)) && stillServes(to.Port(), time.Since(began)): // the queue is full too
			return full(to)
		case ctx.Err() != nil || r.here && timedOut(err):
			return result(Silent, "no connection to %s was made in time", to)
		case exhausted(err):
			return result(Unknown, "%s could not be asked: %v", q.Endpoint, reason(err))
		case first == nil:
			first = err
		}
	}
	return closed(q, r, uint16(port), first)
}

// full is the result for a server that has reached its limit of connections. A restart or a move would end all of them,
// and the same clients would fill the next server.
func full(at netip.AddrPort) Result {
	return result(Unknown, "%s serves its clients, but accepts no new ones; raise its limit of connections", at)
}

// closed explains why no address took the connection. first is the error at the first of them.
func closed(q Question, r route, port uint16, first error) Result {
	to := netip.AddrPortFrom(r.try[0], port)
	waiting := -1
	if q.EveryNode {
		waiting = slices.IndexFunc(r.away, func(a netip.Addr) bool { return listensAt(netip.AddrPortFrom(a, port)) })
	}
	switch {
	case waiting >= 0 && q.URL == "":
		return result(Well, "a process listens at %s, which this node does not have now",
			netip.AddrPortFrom(r.away[waiting], port))
	case waiting >= 0:
		// Passing would move the group back and forth while the answer is wrong on all nodes.
		return result(Closed, "%s cannot be asked on this node, because the service listens only at %s. "+
			"Let it listen on 127.0.0.1 too, or check the port instead", q.Endpoint, r.away[waiting])
	case r.itself && !q.EveryNode && len(r.away) > 0:
		return result(Absent, "this node does not have the address %s, and nothing listens on port %d of its others",
			r.away[0], port)
	case r.itself:
		return result(Closed, "nothing listens on port %d of this node", port)
	case errors.Is(first, syscall.ECONNREFUSED):
		return result(Closed, "nothing listens at %s", to)
	case timedOut(first):
		return result(Silent, "no connection to %s was made in time", to)
	}
	return result(Closed, "no connection to %s could be made: %v", to, reason(first))
}

func timedOut(err error) bool {
	var e net.Error
	return errors.As(err, &e) && e.Timeout()
}

// exhausted reports whether the daemon itself lacks the means for a connection.
func exhausted(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM) ||
		errors.Is(err, syscall.ENOBUFS)
}

// reason strips the addresses from a network error. They include this side's port, which changes with each question.
func reason(err error) error {
	var errno syscall.Errno
	var op *net.OpError
	switch {
	case errors.As(err, &errno):
		return errno
	case errors.As(err, &op):
		return op.Err
	}
	return err
}
