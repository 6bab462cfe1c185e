package connections

import (
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

// limit is how many of a node's connections are reported to others. The newest are chosen.
const limit = 20_000

// A connTable tracks the connections of this node's addresses, and which of them are reported to other nodes.
type connTable struct {
	conns map[tcpconn.Conn]record
	last  uint64 // number of the newest connection
	look  uint32
}

type record struct {
	number uint64 // higher is newer
	look   uint32 // the last scan that found it
	told   bool   // it is among the newest
}

// changes are the opened and closed connections to report to other nodes.
type changes struct{ opened, closed []tcpconn.Conn }

func newConnTable() connTable { return connTable{conns: map[tcpconn.Conn]record{}} }

// see records a scan and returns the changes among the newest connections. Connections of an address that is no longer
// in addresses are forgotten, but not reported as closed.
func (l *connTable) see(addresses []netip.Addr, open []tcpconn.Conn) (out changes) {
	l.look++
	for _, c := range open {
		r, known := l.conns[c]
		if !known {
			l.last++
			r.number = l.last
		}
		r.look = l.look
		l.conns[c] = r
	}
	for c, r := range l.conns {
		if r.look == l.look {
			continue
		}
		delete(l.conns, c)
		if r.told && slices.Contains(addresses, c.Local().Addr()) {
			out.closed = append(out.closed, c)
		}
	}
	oldest := l.oldest()
	for c, r := range l.conns {
		if told := r.number >= oldest; told != r.told {
			if told {
				out.opened = append(out.opened, c)
			} else {
				out.closed = append(out.closed, c)
			}
			r.told = told
			l.conns[c] = r
		}
	}
	return out
}

// oldest returns the number of the oldest connection that is reported to other nodes.
func (l *connTable) oldest() uint64 {
	if len(l.conns) <= limit {
		return 0
	}
	numbers := make([]uint64, 0, len(l.conns))
	for _, r := range l.conns {
		numbers = append(numbers, r.number)
	}
	slices.Sort(numbers)
	return numbers[len(numbers)-limit]
}

// of lists the reported connections of an address.
func (l *connTable) of(address netip.Addr) (out []tcpconn.Conn) {
	for c, r := range l.conns {
		if r.told && c.Local().Addr() == address {
			out = append(out, c)
		}
	}
	return out
}

// leave forgets an address whose only remaining connections are open. It returns the closed connections that other
// nodes still consider open.
func (l *connTable) leave(address netip.Addr, open []tcpconn.Conn) (closed []tcpconn.Conn) {
	still := make(map[tcpconn.Conn]bool, len(open))
	for _, c := range open {
		still[c] = true
	}
	for c, r := range l.conns {
		if c.Local().Addr() != address {
			continue
		}
		delete(l.conns, c)
		if r.told && !still[c] {
			closed = append(closed, c)
		}
	}
	return closed
}
