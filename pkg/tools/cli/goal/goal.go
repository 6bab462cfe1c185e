package goal

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// Hopeless is how long a settled cluster may miss the goal before clmgr reports that it will not be reached. A
// command's plan shows in the status at once, but a node that learns of it by replication may lag a moment.
const Hopeless = 2 * time.Second

// Calmness is how long a goal that depends on a settled cluster must hold. Between a command's log entry and the first
// resulting decision, the state read from the log looks settled.
const Calmness = 200 * time.Millisecond

// poll is how long one long poll lasts; short enough to notice a daemon that hangs.
const poll = 5 * time.Second

// A Goal is the state that must be observed before a command counts as done.
type Goal struct {
	// OnlyWaits means that the command has sent nothing, and so changes nothing.
	OnlyWaits bool
	// Done returns the message for the operator once the goal is reached.
	Done func(*api.Status) string
	// Missing lists the unmet conditions, one sentence each. The goal is reached when there are none.
	Missing func(*api.Status) []string
	// Calm means that the goal depends on the cluster having settled, so it must still hold a moment later.
	Calm bool
	// WithoutLease means that a node without a deadman can reach the goal too. It follows the log, but its status never
	// counts as fresh. That is so on a machine without a watchdog, and beside SBD.
	WithoutLease bool
	// Failed explains why waiting will not help once the cluster has settled without reaching the goal, or returns ""
	// to keep waiting. If Failed is nil, the missing conditions are the explanation.
	Failed func(*api.Status) string
}

// NeverHopeless is for goals that only need time, however long: a daemon that is slow to probe its machine, for example
// with many disks, has not failed.
func NeverHopeless(*api.Status) string { return "" }

// Waiting evaluates a goal against the incoming statuses.
type Waiting struct {
	Goal    Goal
	Reply   api.Reply
	Reached bool
	Verdict string // why the goal will not be reached
	Lacks   []string

	Hopeless, Calmness time.Duration
	good               time.Time // since when the goal has been met
	settled            time.Time // since when the cluster has been settled without the goal
}

// Deaf notes that the daemon did not answer.
func (w *Waiting) Deaf(err error) {
	w.settled, w.good = time.Time{}, time.Time{}
	w.Lacks = []string{"waiting for the daemon to answer (" + console.FirstLine(err.Error()) + ")"}
}

// Look evaluates one status.
func (w *Waiting) Look(st *api.Status, now time.Time) {
	switch gone := DeadmanGone(st, st.Cluster.LocalNode); {
	case st.Cluster.Stale() && gone != nil && !w.Goal.WithoutLease:
		w.settled, w.good = time.Time{}, time.Time{}
		w.Lacks = []string{"waiting for this node's lease: " + gone.Why + ". " + gone.Advice + ": " + gone.Command}
		return
	case st.Cluster.Stale() && gone == nil:
		w.settled, w.good = time.Time{}, time.Time{}
		w.Lacks = []string{"waiting for the cluster's leader: " + Staleness(&st.Cluster)}
		return
	case st.Cluster.AppliedIndex < w.Reply.Index:
		w.settled, w.good = time.Time{}, time.Time{}
		w.Lacks = []string{fmt.Sprintf("waiting for this node to catch up with the log: index %d of %d", st.Cluster.AppliedIndex, w.Reply.Index)}
		return
	}
	w.Lacks = withoutRepeats(append(w.Goal.Missing(st), unmetWaits(st, w.Reply.Waits)...))
	if len(w.Lacks) == 0 {
		w.hold(now)
		return
	}
	w.good = time.Time{}
	restarts := slices.ContainsFunc(st.Groups, func(g api.Group) bool { return g.Service == api.ServiceRestarting })
	if restarts || st.Cluster.State == api.ClusterUnstable || st.Cluster.State == api.Unknown { // as during an election
		w.settled = time.Time{}
		return
	}
	if w.settled.IsZero() {
		w.settled = now
	}
	if now.Sub(w.settled) < w.Hopeless {
		return
	}
	if w.Goal.Failed != nil {
		w.Verdict = w.Goal.Failed(st)
	} else {
		w.Verdict = notReached(health.Condense(st, w.Lacks))
	}
}

// hold records that the goal is met. It counts as reached at once, or after it has held long enough.
func (w *Waiting) hold(now time.Time) {
	if w.good.IsZero() {
		w.good = now
	}
	w.Reached = !w.Goal.Calm || now.Sub(w.good) >= w.Calmness
	w.settled = time.Time{}
}

// Wait is how long the next long poll may take.
func (w *Waiting) Wait(now time.Time) time.Duration {
	switch {
	case !w.good.IsZero():
		return max(0, w.Calmness-now.Sub(w.good)) + time.Millisecond
	case w.settled.IsZero():
		return poll
	}
	if left := w.Hopeless - now.Sub(w.settled); left > 0 {
		return left + time.Millisecond
	}
	return poll
}

// unmetWaits lists the unmet conditions among those that the cluster itself named.
func unmetWaits(st *api.Status, waits []api.Wait) []string {
	var out []string
	for _, w := range waits {
		g, n := st.Group(w.Group), st.Node(w.Node)
		switch {
		case w.Group == "" && n != nil && n.State != w.State && w.State == api.NodeNormal:
			out = append(out, servicesComing(st, n))
		case w.Group == "":
			if n == nil || n.State != w.State {
				out = append(out, "waiting for "+w.Node+" to be "+w.State+": "+NodeIs(st, w.Node))
			}
		case w.Node != "" && g != nil && w.State == api.GroupOnline:
			if i := g.On(w.Node); i == nil || i.State != w.State {
				out = append(out, coming(st, g, w.Node))
			}
		case w.Node != "":
			if i := Instance(st, w.Group, w.Node); i == nil || i.State != w.State {
				out = append(out, "waiting for "+w.Group+" to be "+w.State+": "+GroupIs(st, w.Group, w.Node))
			}
		case !anyInstance(st, w.Group, w.State):
			out = append(out, "waiting for "+w.Group+" to be "+w.State+": "+GroupIs(st, w.Group, ""))
		}
	}
	return out
}
