// Package era lets raft survive voters that have forgotten. Any process may have been started on a restored snapshot,
// and cannot tell. So a voter's word counts in full only once it has been admitted since its start.
//
// The terms are divided into eras. Within one era only admitted voters elect and confirm leaders, so raft's promises
// hold there, and an era has one history. If those are no majority, a new era is opened, in which anybody may vote. Its
// log may lack decisions, so package state starts nothing in it until the nodes are accounted for. Its number is
// random, so two logs that have parted do not meet in one term, and raft sees that they differ.
//
// docs/design/0022-restored-snapshots.md has the argument. The package is pure, and the simulation runs it too.
package era

const (
	// length is the number of terms in an era. If elections use them up, the next era opens early, which is harmless.
	length = 10_000
	// choices is the number of eras among which the next is drawn.
	choices = 1_000_000
)

// Of returns the era of a term.
func Of(term uint64) uint64 { return term / length }

// Opens reports whether the term is the first of its era.
func Opens(term uint64) bool { return term != 0 && term%length == 0 }

// Next returns the first term of a later era, which the random number chooses.
func Next(term, random uint64) uint64 { return (Of(term) + 2 + random%choices) * length }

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
