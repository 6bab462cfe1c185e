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

// A lack is what a node cannot reach on a network. Its text is the reason for losing the network.
type lack string

const (
	lacksNothing lack = ""
	lacksAnybody lack = "no machine answers on it, but other nodes get answers on the network"
	lacksTargets lack = "its probe targets do not answer, but they answer another node"
)

// A reach is the history of the probes on one network.
type reach struct {
	// The targets are the probe targets, or else the default gateways.
	answered lease.Instant // start of the last answered probe; 0 if none
	misses   int           // consecutive unanswered probes

	behind lease.Instant // since when another node has been better off; 0 if none is
	lost   lack          // why the network counts as lost
	hits   int           // consecutive rounds without that lack
}

// read takes the figures of the targets' row.
func (r *reach) read(row *linktable.Row) { r.answered, r.misses = row.Answered, row.Missed }

// since returns how the targets have responded since the cut.
func (r *reach) since(cut, now lease.Instant) Reach {
	switch {
	case r.answered > cut && (r.misses < missLimit || now.Sub(r.answered) < stillReached):
		return Reached
	case r.lost != lacksNothing && r.misses > 0: // however long ago: the other node has confirmed that they answer
		return Missed
	case r.answered == 0 || cut.Sub(r.answered) > justBefore:
		return NoTargets
	case r.misses >= missLimit:
		return Missed
	}
	return Asking
}

// needsOthers reports whether the other nodes must be asked about a lack. They are asked only when it starts and when
// the patience runs out, because their probes would use up the answers of a rate-limiting router.
func (r *reach) needsOthers(l lack, now lease.Instant, patience time.Duration) bool {
	switch {
	case l == lacksNothing:
		return false
	case r.lost != lacksNothing:
		return r.lost == lacksAnybody && l == lacksTargets
	}
	return r.behind == 0 || r.due(now, patience)
}

func (r *reach) due(now lease.Instant, patience time.Duration) bool {
	return r.behind != 0 && now.Sub(r.behind) >= patience
}

// A finding is the result of one round of probes.
type finding struct {
	began lease.Instant
	lack  lack
	// asked says that the other nodes were asked, and elsewhere that one of them has what this node lacks.
	asked, elsewhere bool
	// confirmed says that the patience was over, and that the lack was still there after the others had answered.
	confirmed bool
}

// record stores a finding. A network is lost only if another node was better off at both the start and the end of the
// patience, and this node had no answer in between. It is back after hitLimit good rounds.
func (r *reach) record(f finding) {
	switch {
	case f.lack == lacksNothing, r.lost == lacksAnybody && f.asked && !f.elsewhere:
		r.behind = 0
		if r.hits++; r.hits >= hitLimit {
			r.lost = lacksNothing
		}
		return
	case !f.asked:
	case !f.elsewhere:
		r.behind = 0
	case f.confirmed || r.lost != lacksNothing:
		r.lost, r.behind = f.lack, 0
	case r.behind == 0:
		r.behind = f.began
	}
	r.hits = 0
}

// pause returns the time until the next round.
func (r *reach) pause(apart bool) time.Duration {
	switch {
	case apart && r.misses > 0 && r.misses < missLimit:
		return time.Millisecond
	case apart:
		return 2 * askWait
	case r.behind != 0:
		return askWait
	case r.lost != lacksNothing:
		return askEvery
	}
	return askSeldom
}
