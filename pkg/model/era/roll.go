package era

// An Admission lets one process count in the era of Floor, the end of the leader's log.
type Admission struct {
	Start string   `json:"start"`
	Floor Position `json:"floor"`
}

// A Roll holds a leader's admissions in one term. A process is admitted once a majority of admitted voters has
// confirmed the term in a round that began after the process did. No other leader can have ruled by then with the help
// of that server's earlier processes, so this leader's log has all that they have promised in the era.
//
// The zero value is ready. It is not safe for concurrent use.
type Roll struct {
	waiting  map[string]newcomer
	admitted map[string]Admission
}

type newcomer struct {
	start string
	after uint64 // the newest round that had begun when it was first heard
}

// Heard records a voter's answer. start is the result of Voter.Newcomer, and begun the number of the newest round.
// It reports whether the process is new to the roll.
func (r *Roll) Heard(voter, start string, begun uint64) bool {
	if start == "" || r.waiting[voter].start == start || r.admitted[voter].Start == start {
		return false
	}
	if r.waiting == nil {
		r.waiting, r.admitted = map[string]newcomer{}, map[string]Admission{}
	}
	r.waiting[voter] = newcomer{start, begun}
	return true
}

// Counts reports whether an answer with that result of Voter.Newcomer counts towards a majority.
func (r *Roll) Counts(voter, start string) bool {
	return start == "" || r.admitted[voter].Start == start
}

// Confirmed records that admitted voters have confirmed the term in the round, while the leader's log ends at end. It
// reports whether that has admitted anybody.
func (r *Roll) Confirmed(round uint64, end Position) (some bool) {
	for voter, n := range r.waiting {
		if round > n.after {
			r.admitted[voter], some = Admission{Start: n.start, Floor: end}, true
			delete(r.waiting, voter)
		}
	}
	return some
}

// Admission returns what the next request tells the voter, or nil.
func (r *Roll) Admission(voter string) *Admission {
	if a, ok := r.admitted[voter]; ok {
		return &a
	}
	return nil
}
