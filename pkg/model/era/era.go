package era

import "time"

const (
	// length is the number of terms in an era. If elections use them up, the next era opens early, which is harmless.
	length = 10_000
	// choices is the number of eras among which the next is drawn.
	choices = 1_000_000

	// The clock counts one era in each tick since clockZero, the first second of 2026.
	tick      = 2 * time.Millisecond
	clockZero = 1_767_225_600
	// nearChoices replaces choices beside a clock. They span two seconds, so eras that open further apart keep their order.
	nearChoices = 1000
	// clockSlack is how many eras a clock may be behind and still be of use. It exceeds choices, so that one era drawn
	// without a clock does not put all later ones out of order.
	clockSlack = uint64(time.Hour / tick)
	// lastByClock is the era of 2080. It keeps terms below 2^53, which JSON's readers and Prometheus hold exactly.
	lastByClock = 850_000_000_000
)

// Of returns the era of a term.
func Of(term uint64) uint64 { return term / length }

// Opens reports whether the term is the first of its era.
func Opens(term uint64) bool { return term != 0 && term%length == 0 }

// Next returns the first term of a later era, which the random number chooses.
func Next(term, random uint64) uint64 { return (Of(term) + 2 + random%choices) * length }

// NextAt is like Next, but an era that opens later gets a higher number, also in another history. A clock that is plainly
// wrong is left out. Any other wrong clock only changes which of two histories is given up.
func NextAt(term uint64, wall time.Time, random uint64) uint64 {
	since, least := wall.Sub(time.Unix(clockZero, 0)), Of(term)+2
	byClock := uint64(max(since, 0) / tick)
	if since <= 0 || byClock > lastByClock || byClock+clockSlack < least {
		return Next(term, random)
	}
	return (max(byClock, least) + random%nearChoices) * length
}

// A Position is the place of an entry in a log.
type Position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// Before reports whether a log that ends at p is behind one that ends at other.
func (p Position) Before(other Position) bool {
	return p.Term < other.Term || p.Term == other.Term && p.Index < other.Index
}

// Contradicts reports whether a log with an entry at p must lack the entry at committed. termAt returns the term of an
// entry in the log that has committed, or 0 if that is no longer known.
func (p Position) Contradicts(committed Position, termAt func(index uint64) uint64) bool {
	switch {
	case p.Index == 0:
		return false
	case p.Index > committed.Index:
		return p.Term < committed.Term
	case p.Index == committed.Index:
		return p.Term != committed.Term
	case p.Term > committed.Term:
		return true
	}
	own := termAt(p.Index)
	return own != 0 && own != p.Term
}
