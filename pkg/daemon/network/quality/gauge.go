package quality

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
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
	readings   []Reading
	fullUntil  lease.Instant
	known      bool
	rate, peak float64 // bytes a second, in the busier direction
}

// A Reading has the counters of an interface, in bytes.
type Reading struct {
	At             lease.Instant
	Received, Sent uint64
	// Of those, the cluster's own datagrams. The loss causes them, and not they the loss.
	OwnReceived, OwnSent uint64
}

func (g *gauge) read(r Reading) {
	if n := len(g.readings); n > 0 && (r.Received < g.readings[n-1].Received || r.Sent < g.readings[n-1].Sent) {
		g.readings = nil // the counters were reset
	}
	g.readings = append(g.readings, r)
	for len(g.readings) > 2 && r.At.Sub(g.readings[1].At) >= rateOver {
		g.readings = g.readings[1:]
	}
	first := g.readings[0]
	if g.known = r.At.Sub(first.At) >= rateOver; g.known {
		received := float64(r.Received-first.Received) - float64(r.OwnReceived-first.OwnReceived)
		sent := float64(r.Sent-first.Sent) - float64(r.OwnSent-first.OwnSent)
		g.rate = max(received, sent, 0) / r.At.Sub(first.At).Seconds()
		g.peak = max(g.peak, g.rate)
	}
}

// explains describes the traffic if the link may be full, or has lately been. wait is how much longer than usual the answers take.
func (g *gauge) explains(wait time.Duration, now lease.Instant) string {
	if !g.known || g.rate >= leastFull && (g.rate*peakShare >= g.peak || wait >= queued) {
		g.fullUntil = now.Add(linktable.Calm)
	}
	switch {
	case now >= g.fullUntil:
		return ""
	case !g.known:
		return "its traffic is unknown"
	}
	return fmt.Sprintf("it carries about %.0f Mbit/s", g.rate*8/1e6)
}
