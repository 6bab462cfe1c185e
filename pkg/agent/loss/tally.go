package loss

import (
	"math"
	"net/netip"
	"slices"
)

// This file counts and compares the results of probes. It has no I/O, clock or goroutine.

const (
	// A link is lossy from lossyPercent of the round trips, and clean up to cleanPercent.
	lossyPercent, cleanPercent = 10, 4
	// sureBy is how many standard errors must lie between a lossy and a clean link. Chance gives two equal links such a
	// difference in about one comparison of 30,000.
	sureBy = 4

	keptRounds  = 60 // the history of an interface
	leastRounds = 8  // of loss, before a link is called lossy
	calmRounds  = 5  // in a row without loss, which end an episode
	leastLate   = 4  // connections
)

// A tally counts probes.
type tally struct {
	Sent int `json:"sent"`
	Lost int `json:"lost"`
}

func (t tally) plus(o tally) tally { return tally{t.Sent + o.Sent, t.Lost + o.Lost} }

func (t tally) answered() bool { return t.Lost < t.Sent }

func (t tally) share() float64 { return float64(t.Lost) / float64(max(t.Sent, 1)) }

func (t tally) lossy() bool { return t.Sent > 0 && 100*t.Lost >= lossyPercent*t.Sent }

func (t tally) clean() bool { return t.Sent > 0 && 100*t.Lost <= cleanPercent*t.Sent }

// beats reports whether t is clean, bad is lossy, and chance does not explain the difference (a z-test of two
// proportions).
func (t tally) beats(bad tally) bool {
	if !t.clean() || !bad.lossy() {
		return false
	}
	p := t.plus(bad).share()
	return bad.share()-t.share() >= sureBy*math.Sqrt(p*(1-p)*(1/float64(t.Sent)+1/float64(bad.Sent)))
}

// A round is what one second of probes has shown of one interface.
type round struct {
	parties  map[netip.Addr]tally // those that have answered in this round or just before
	members  tally                // the sum for the members among them
	connects tally                // to members; one that needed a second try counts as lost
	full     bool                 // the node's own traffic may explain a loss
}

// A history has an interface's latest rounds, the newest last.
type history []round

// with adds a round, unless nobody has answered in it. That is an outage, which other parts handle.
func (h history) with(r round) history {
	for _, t := range r.parties {
		if t.answered() {
			return append(h.last(keptRounds-1), r)
		}
	}
	return h
}

func (h history) last(n int) history { return h[len(h)-min(max(n, 0), len(h)):] }

// episode returns the rounds since the present loss began. Only members count for that, because a router may limit its
// answers all the time.
func (h history) episode() history {
	first, calm := len(h), 0
	for i := len(h) - 1; i >= 0 && calm < calmRounds; i-- {
		if calm++; h[i].members.Lost > 0 {
			first, calm = i, 0
		}
	}
	return h[first:]
}

// byParty adds up the rounds for each party that has answered in them.
func (h history) byParty() map[netip.Addr]tally {
	sums := map[netip.Addr]tally{}
	for _, r := range h {
		for a, t := range r.parties {
			sums[a] = sums[a].plus(t)
		}
	}
	for a, t := range sums {
		if !t.answered() {
			delete(sums, a)
		}
	}
	return sums
}

// best returns the tally of the party that loses least. A link loses no more than that, because all probes cross it.
func (h history) best() (best tally) {
	for _, t := range h.byParty() {
		if best.Sent == 0 || t.share() < best.share() || t.share() == best.share() && t.Sent > best.Sent {
			best = t
		}
	}
	return best
}

// proof returns the best tally of that many rounds, for a comparison with a link that has lost packets for as long. It
// is empty if this link has begun to lose packets too.
func (h history) proof(rounds int) tally {
	if h.last(calmRounds).best().lossy() {
		return tally{}
	}
	return h.last(rounds).best()
}

// losing reports whether every party has lost a probe in the last rounds.
func (h history) losing(rounds int) bool { return h.last(rounds).best().Lost > 0 }

// mildestLoss returns the best tally among the parties that answer, but lose probes. It is empty if there is none.
func (h history) mildestLoss() (best tally) {
	for _, t := range h.byParty() {
		if t.Lost > 0 && (best.Sent == 0 || t.share() < best.share()) {
			best = t
		}
	}
	return best
}

// hurtsConnections reports whether TCP suffers about as the probes do. A firewall may ration pings, or close the port.
func (h history) hurtsConnections() bool {
	var sum tally
	for _, r := range h {
		sum = sum.plus(r.connects)
	}
	return sum.answered() && sum.Lost >= leastLate && 3*sum.share() >= h.best().share()
}

// full reports whether the node's own traffic may explain the loss.
func (h history) full() bool {
	isFull := func(r round) bool { return r.full }
	return slices.ContainsFunc(h.last(calmRounds), isFull) || 2*len(slices.DeleteFunc(slices.Clone(h), isFull)) < len(h)
}
