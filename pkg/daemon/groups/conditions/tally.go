package conditions

import "time"

// A verdict is the state of a condition on this node.
type verdict struct {
	passing bool
	why     string
}

// A check that keeps changing its mind must not fill the log. Each good report, and each new cause of a failure, uses
// up one of a number of credits, which come back slowly. A failure is never held back.
const (
	credits     = 10
	creditEvery = 30 * time.Second
)

// A tally turns the results of checks into verdicts.
type tally struct {
	known, passing bool
	// wary keeps a single failure from counting until a check has passed. A group may be running on the strength of an
	// earlier report, and the daemon's own start may disturb the first check.
	wary bool

	streak int       // results in a row that contradict the state
	told   bool      // a verdict has been given
	kind   string    // of the failure in the last verdict
	repaid time.Time // when all credits are back
}

// failing reports whether the condition is known to fail.
func (t *tally) failing() bool { return t.known && !t.passing }

// steady reports whether the last result agreed with the state.
func (t *tally) steady() bool { return t.known && t.streak == 0 }

// add counts a result, and reports whether it is a new verdict.
func (t *tally) add(r result, fall, rise int, now time.Time) bool {
	t.wary = t.wary && !r.passed()
	if t.known && r.passed() == t.passing {
		t.streak = 0
		if t.told && (t.passing || r.kind == t.kind || !t.spend(now)) {
			return false
		}
	} else if t.streak++; t.streak < t.needed(r, fall, rise) || t.failing() && !t.spend(now) {
		return false
	}
	t.known, t.passing, t.told, t.kind, t.streak = true, r.passed(), true, r.kind, 0
	return true
}

// wouldFall reports whether the result would turn a condition that passes into one that fails.
func (t *tally) wouldFall(r result, fall int) bool {
	return t.known && t.passing && !r.passed() && t.streak+1 >= t.needed(r, fall, 0)
}

// needed returns how many such results in a row change the state.
func (t *tally) needed(r result, fall, rise int) int {
	switch {
	case t.wary:
		return max(fall, 2)
	case !t.known:
		return 1
	case r.passed():
		return rise
	}
	return fall
}

// spend takes a credit, if there is one.
func (t *tally) spend(now time.Time) bool {
	if t.repaid.Before(now) {
		t.repaid = now
	}
	if t.repaid.Sub(now) > (credits-1)*creditEvery {
		return false
	}
	t.repaid = t.repaid.Add(creditEvery)
	return true
}
