package conditions

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A condition that fails wherever its group goes, and recovers wherever the group has left, fails because of the group's
// own load. Another move would only break the clients' connections. So the holder shows such a failure, but does not
// report it to the log. Only the holder can decide that, because the log does not know how a check has failed.

const (
	// A failure follows the group if it begins within arrivesWithin of its arrival, and ends within endsWithin of its leaving.
	// The requests that the clients have left behind must time out first, which often takes a minute.
	arrivesWithin, endsWithin = 2 * time.Minute, 90 * time.Second
	// The node that the group has just left may still fail for this long.
	justLeft   = 30 * time.Second
	remembered = 30 * time.Minute
	// A real fault may look the same, so a move is tried again after this time without a single success.
	toleratedFor = 10 * time.Minute
	// A check that fails sooner has not waited for the service. It may have found that a process or a backend is gone.
	slowFailure = 900 * time.Millisecond
	// busyFor is how long silence is excused while the server sends data. That may all come from another backend.
	busyFor = 20 * time.Second
	// calmFor is how long the holder must pass for a hold to end. An overloaded service passes now and then too.
	calmFor = 30 * time.Second
)

// loadExplains reports whether load can make a check fail in this way. It ends no process, and closes no port.
func loadExplains(c *cluster.Condition, r result, took time.Duration) bool {
	if c.Required { // only a failure that waitedOut has let through
		return r.busy && !r.answered
	}
	prompt := (c.Script != "" || r.answered) && took < slowFailure
	return len(c.Processes) == 0 && !r.closed && !r.broken && !r.stuck && (!prompt || r.busy)
}

// A trail is what a node remembers of a condition and the comings and goings of its group.
type trail struct {
	holds      bool
	came, left time.Time
	leftAt     uint64 // in the log
	// failed means that the condition has failed under the group in a way that load explains, and has not passed since.
	failed, answered bool
	relieved         time.Time // when it then passed, soon after the group had left
	// tolerated is when a failure was last kept back, and since when that has gone on without a success.
	tolerated, since time.Time
	// busy is since when a server that sends data has not answered, and calm since when all checks have passed.
	busy, calm time.Time
	judged     bool // see judgeLastMove
}

func passing(r state.ConditionResult) bool { return r.Passing }

// waitedOut reports whether the result is the silence of a busy server, and that has lasted too long to be excused.
func (t *trail) waitedOut(r result, now time.Time) bool {
	silent := r.unknown && r.busy
	if r.passed() {
		t.busy = time.Time{}
	} else if silent && t.busy.IsZero() {
		t.busy = now
	}
	return silent && now.Sub(t.busy) >= busyFor
}

// judgeLastMove forgets the pattern if the node that the group came from goes on failing without it.
func (t *trail) judgeLastMove(others func() []state.ConditionResult, now time.Time) {
	if !t.holds || t.judged || now.Sub(t.came) <= endsWithin {
		return
	}
	t.judged = true
	if slices.ContainsFunc(others(), func(o state.ConditionResult) bool { return o.Index > t.leftAt && !o.Passing }) {
		t.relieved, t.tolerated = time.Time{}, time.Time{}
	}
}

// see notes where the group is, and whether the check has passed.
func (t *trail) see(holds, passed bool, index uint64, now time.Time) {
	switch {
	case holds && !t.holds:
		t.came, t.judged = now, false
	case !holds && t.holds:
		t.left, t.leftAt, t.tolerated = now, index, time.Time{}
	}
	if t.holds = holds; !passed {
		t.calm = time.Time{}
		return
	}
	if t.calm.IsZero() {
		t.calm = now
	}
	if t.tolerating(now) && now.Sub(t.calm) >= calmFor {
		t.relieved, t.tolerated = time.Time{}, time.Time{}
	}
	if t.failed && !holds && now.Sub(t.left) <= endsWithin {
		t.relieved = now
	}
	t.failed, t.since = false, time.Time{}
}

// tolerates reports whether a failure that would now count is kept back. others are the other nodes' reports.
func (t *trail) tolerates(r result, explained bool, others []state.ConditionResult, now time.Time) bool {
	followed := slices.ContainsFunc(others, func(o state.ConditionResult) bool {
		return o.Index > t.leftAt && (o.Passing || now.Sub(t.came) <= justLeft)
	})
	again := now.Sub(t.relieved) <= remembered && now.Sub(t.came) <= arrivesWithin
	if t.since.IsZero() {
		t.since = now
	}
	if t.holds && explained && r.answered == t.answered && followed && (again || t.tolerating(now)) && now.Sub(t.since) < toleratedFor {
		t.tolerated = now
		return true
	}
	t.failed, t.answered, t.relieved, t.tolerated = t.holds && explained, r.answered, time.Time{}, time.Time{}
	return false
}

// tolerating reports whether a failure was kept back a short while ago.
func (t *trail) tolerating(now time.Time) bool { return now.Sub(t.tolerated) <= arrivesWithin }

// elsewhere returns the reports of the other nodes.
func elsewhere(view *state.State, c *cluster.Condition, node string) (list []state.ConditionResult) {
	for name := range view.Nodes {
		if r, known := view.ConditionOn(c, name); known && name != node {
			list = append(list, r)
		}
	}
	return list
}
