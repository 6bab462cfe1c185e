package interfaces

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// This file evaluates the probe results of one network. It has no I/O, clock or goroutine; those are in probes.go.

const (
	// minPatience is how long a node must be worse off than the others before it has lost a network, if the tolerance
	// is shorter.
	minPatience = 3 * time.Second
	// justBefore is how long before a cut a target must have answered to count. It allows for two lost probes.
	justBefore = 3*askSeldom + time.Second
	// stillReached is how long an answer stays valid once a target has answered after a cut, because a router may
	// rate-limit its answers.
	stillReached = 2500 * time.Millisecond
)

// A Reach is the state of a network's targets since this node lost contact with the other of two nodes.
type Reach int

// The values of Reach.
const (
	NoTargets Reach = iota // there are none, or they did not answer before the cut either
	Asking                 // they answered before the cut, and the result is not in yet
	Reached
	Missed
)

// An outage says which machines do not answer this node on a network. Its text is the reason for losing the network.
type outage string

const (
	noOutage      outage = ""
	allSilent     outage = "no machine answers on it, but other nodes get answers on the network"
	targetsSilent outage = "its probe targets do not answer, but they answer another node"
)

// A probeHistory is the history of the probes on one network.
type probeHistory struct {
	// The targets are the probe targets, or else the default gateways.
	answered lease.Instant // start of the last answered probe; 0 if none
	misses   int           // consecutive unanswered probes

	behind lease.Instant // since when another node has been better off; 0 if none is
	lost   outage        // why the network counts as lost
	hits   int           // consecutive rounds without that outage
}

// read takes the figures of the targets' row.
func (r *probeHistory) read(row *linktable.Row) { r.answered, r.misses = row.Answered, row.Missed }

// since returns how the targets have responded since the cut.
func (r *probeHistory) since(cut, now lease.Instant) Reach {
	switch {
	case r.answered > cut && (r.misses < missLimit || now.Sub(r.answered) < stillReached):
		return Reached
	case r.lost != noOutage && r.misses > 0: // however long ago: the other node has confirmed that they answer
		return Missed
	case r.answered == 0 || cut.Sub(r.answered) > justBefore:
		return NoTargets
	case r.misses >= missLimit:
		return Missed
	}
	return Asking
}

// needsOthers reports whether the other nodes must be asked about an outage. They are asked only when it starts and when
// the patience runs out, because their probes would use up the answers of a rate-limiting router.
func (r *probeHistory) needsOthers(l outage, now lease.Instant, patience time.Duration) bool {
	switch {
	case l == noOutage:
		return false
	case r.lost != noOutage:
		return r.lost == allSilent && l == targetsSilent
	}
	return r.behind == 0 || r.due(now, patience)
}

func (r *probeHistory) due(now lease.Instant, patience time.Duration) bool {
	return r.behind != 0 && now.Sub(r.behind) >= patience
}

// A finding is the result of one round of probes.
type finding struct {
	began  lease.Instant
	outage outage
	// asked says that the other nodes were asked, and elsewhere that one of them gets the answers that this node misses.
	asked, elsewhere bool
	// confirmed says that the patience was over, and that the outage was still there after the others had answered.
	confirmed bool
}

// record stores a finding. A network is lost only if another node was better off at both the start and the end of the
// patience, and this node had no answer in between. It is back after hitLimit good rounds.
func (r *probeHistory) record(f finding) {
	switch {
	case f.outage == noOutage, r.lost == allSilent && f.asked && !f.elsewhere:
		r.behind = 0
		if r.hits++; r.hits >= hitLimit {
			r.lost = noOutage
		}
		return
	case !f.asked:
	case !f.elsewhere:
		r.behind = 0
	case f.confirmed || r.lost != noOutage:
		r.lost, r.behind = f.outage, 0
	case r.behind == 0:
		r.behind = f.began
	}
	r.hits = 0
}

// pause returns the time until the next round.
func (r *probeHistory) pause(cutOff bool) time.Duration {
	switch {
	case cutOff && r.misses > 0 && r.misses < missLimit:
		return time.Millisecond
	case cutOff:
		return 2 * askWait
	case r.behind != 0:
		return askWait
	case r.lost != noOutage:
		return askEvery
	}
	return askSeldom
}
