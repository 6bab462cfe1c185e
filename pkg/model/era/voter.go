package era

// A Voter is one process's standing in the eras. It is never stored, because the store is what may be old. It is not
// safe for concurrent use.
type Voter struct {
	start    string
	unused   bool // its store is new, so it has forgotten nothing
	admitted bool
	era      uint64
	// floor is at least as far as everything that earlier processes of this server have acknowledged in the era.
	floor Position
}

// NewVoter returns the standing of a process that has just started. start is a random name for it. unused means that its
// server has never taken part before.
func NewVoter(start string, unused bool) *Voter { return &Voter{start: start, unused: unused} }

// Entered records that the server has come to the term.
func (v *Voter) Entered(term uint64) {
	if v.unused && term != 0 {
		v.admit(term, Position{})
	}
}

// Voted records the server's vote. An era that opens with this vote is younger than the process, which has therefore
// forgotten nothing of it.
func (v *Voter) Voted(term uint64) {
	if Opens(term) {
		v.admit(term, Position{})
	}
}

// Take accepts a leader's admission, if it is meant for this process.
func (v *Voter) Take(a Admission) {
	if a.Start == v.start && !v.Admitted(a.Floor.Term) {
		v.admit(a.Floor.Term, a.Floor)
	}
}

func (v *Voter) admit(term uint64, floor Position) {
	v.unused, v.admitted, v.era, v.floor = false, true, Of(term), floor
}

// Admitted reports whether this process counts in the era of the term.
func (v *Voter) Admitted(term uint64) bool { return v.unused || v.admitted && v.era == Of(term) }

// Newcomer returns the process's name while it does not count in the era of the term, and "" once it does.
func (v *Voter) Newcomer(term uint64) string {
	if v.Admitted(term) {
		return ""
	}
	return v.start
}

// MayVote reports whether this process may vote in the term for a candidate, perhaps itself, whose log ends at end.
// Raft's own rules apply as well.
func (v *Voter) MayVote(term uint64, end Position) bool {
	return Opens(term) || v.Admitted(term) && !end.Before(v.floor)
}
