package lease

import "time"

// Slow is not dead. Every wait on the way of a lease ends by one of two rules, and safety depends on neither:
//
//   - What must outlast the sudden start of a delay cannot wait for a measurement. It has one of the Limits, which
//     follow the lease, and so the tolerance.
//   - What can be repeated keeps a short limit, so that a dead node is noticed early. Allow adds the measured round trip.

// LongestAnswer is the most that Limits.Answer becomes by the tolerance. It bounds the requests that are under way.
const LongestAnswer = 30 * time.Second

const (
	// HandshakeTrips is how many round trips a TLS handshake may take. A kernel that has repeated its SYN, as it does on
	// a slow path, begins with one small segment for each round trip.
	HandshakeTrips = 5
	// DialTrips is how many it may take until a new connection has brought its first answer.
	DialTrips = HandshakeTrips + 3
)

// Limits are the waits that follow the lease.
type Limits struct {
	// Answer is how long a lease request, its round of confirmation and their connections wait for an answer.
	Answer time.Duration
	// RoundTrip is the longest round trip between all nodes that costs no lease. A leader keeps its term for that long
	// without an answer, because an election over such paths would take longer than the leases last.
	RoundTrip time.Duration
	// Handshake is how long a machine may compute for a TLS handshake.
	Handshake time.Duration
}

// Limits derives the waits from the timings.
func (p Params) Limits() Limits {
	answer := OldestGrant(p.Hard, p.MaxAge)
	// A grant takes two round trips: to the leader, and from there to the voters.
	return Limits{Answer: answer, RoundTrip: answer / 2, Handshake: max(1500*time.Millisecond, answer/4)}
}

// LossPatience is how much longer a connection may be silent while the network loses packets. A new one would need a
// dozen packets to get through, so it is quicker to wait for TCP's repetitions. No lease or proof depends on it.
const LossPatience = 5 * time.Second

// Allow lengthens a limit that suits a quick network for an exchange of that many round trips. It adds half as much
// again, because a queue's length varies.
func Allow(limit time.Duration, trips int, roundTrip time.Duration) time.Duration {
	return limit + time.Duration(trips)*roundTrip*3/2
}

// OldestGrant returns the age from which a deadman refuses a grant. The rest of the lease is left for the next one.
func OldestGrant(hard, maxAge time.Duration) time.Duration {
	return max(maxAge, min(hard*3/5, LongestAnswer))
}

// Lateness returns k for a grant of that age: the whole seconds by which its pet may come later than A allows, and by
// which the watchdog's timeout must be shorter for it. It is 0 for a grant that is younger than A. Otherwise it
// leaves the device at least A/2 + p for the pet.
func Lateness(age, maxAge time.Duration) time.Duration {
	if age < maxAge {
		return 0
	}
	return (age - maxAge/2).Truncate(time.Second) + time.Second
}
