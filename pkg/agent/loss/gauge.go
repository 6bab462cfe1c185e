package loss

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// The speed that an adapter reports says little about a virtual, shaped or shared link. But a full link carries about
// as much as it ever has, or makes probes wait in a queue. A bad link carries little, because TCP backs off.

const (
	leastFull = 125_000 // bytes a second; less fills no link
	peakShare = 4       // a link may be full from this fraction of its highest rate
	queued    = 5 * time.Millisecond
	// rateOver is the shortest time for a rate, because some drivers update their counters only every two seconds.
	rateOver = 2500 * time.Millisecond
)

// A gauge follows the traffic on one interface.
type gauge struct {
	readings   []reading
	known      bool
	rate, peak float64 // bytes a second, in the busier direction
}

type reading struct {
	at             lease.Instant
	received, sent uint64
	// Of those, the cluster's own datagrams. The loss causes them, and not they the loss.
	ownReceived, ownSent uint64
}

func (g *gauge) read(r reading) {
	if n := len(g.readings); n > 0 && (r.received < g.readings[n-1].received || r.sent < g.readings[n-1].sent) {
		g.readings = nil // the counters were reset
	}
	g.readings = append(g.readings, r)
	for len(g.readings) > 2 && r.at.Sub(g.readings[1].at) >= rateOver {
		g.readings = g.readings[1:]
	}
	first := g.readings[0]
	if g.known = r.at.Sub(first.at) >= rateOver; g.known {
		received := float64(r.received-first.received) - float64(r.ownReceived-first.ownReceived)
		sent := float64(r.sent-first.sent) - float64(r.ownSent-first.ownSent)
		g.rate = max(received, sent, 0) / r.at.Sub(first.at).Seconds()
		g.peak = max(g.peak, g.rate)
	}
}

// full reports whether the link may be full. wait is how much longer than usual the answers took.
func (g *gauge) full(wait time.Duration) bool {
	return !g.known || g.rate >= leastFull && (g.rate*peakShare >= g.peak || wait >= queued)
}

func (g *gauge) String() string {
	if !g.known {
		return "its traffic is unknown"
	}
	return fmt.Sprintf("it carries about %.0f Mbit/s", g.rate*8/1e6)
}
