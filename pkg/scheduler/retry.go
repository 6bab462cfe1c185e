package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Many failures are transient: a disk array that starts more slowly than the servers, an address in use elsewhere, a
// full file system. So a group that no node could take is retried automatically with growing pauses, and is in ERROR in
// between. A retry disturbs nothing: it displaces no group and moves no running member of a same-node set.

// retryPauses are the pauses after the first, the second, ... time that no node could take a group. The last one is repeated.
var retryPauses = []time.Duration{15 * time.Second, 15 * time.Second, 30 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 5 * time.Minute}

// calm is how long after a failure the backoff resets for a group that has been online since. It does not reset for a
// group that keeps starting and then failing quickly.
const calm = 30 * time.Minute

// nextRetry returns the retry for a decision to give the group up. It returns nil while some node's daemon would not
// understand it.
func (m *model) nextRetry(g *group) *state.Retry {
	if m.old {
		return nil
	}
	r := m.after(g.st.Retry)
	if m.staysDown(g) {
		r.At = time.Time{}
	}
	return r
}

// after returns the next retry after a failure that happens now. was describes the earlier failures, or is nil.
func (m *model) after(was *state.Retry) *state.Retry {
	r := &state.Retry{Tries: 1, Failed: m.now.UTC()}
	if was != nil && (!was.At.IsZero() || m.now.Sub(was.Failed) < calm) {
		r.Tries += was.Tries
	}
	r.At = r.Failed.Add(retryPauses[min(r.Tries, len(retryPauses))-1])
	return r
}

// due reports whether it is time for the next retry. Clocks differ and can be set, so a failure far in the future is
// treated as past.
func (m *model) due(r *state.Retry) bool {
	return !m.now.Before(r.At) || m.now.Before(r.Failed.Add(-time.Minute))
}

// giveUpInstance schedules the retry of a concurrent group's failed instance.
func (m *model) giveUpInstance(g *group, r int) {
	inst := g.insts[r]
	if m.old || inst == nil || inst.Held || inst.State != state.Error || inst.Again != nil && !inst.Again.At.IsZero() || g.st.Offline || g.st.Suspended {
		return
	}
	n := m.nodes[g.list[r]].name
	why := inst.Sentence
	if why == "" {
		why = "it has failed there"
	}
	m.res.Decisions = append(m.res.Decisions, Decision{Op: OpGiveUp, Group: g.def.Name, Node: n, Generation: inst.Generation, Retry: m.after(inst.Again), Reason: why})
}

// instanceInError returns what a failed instance of a concurrent group waits for, or "" if it is retried now.
func (m *model) instanceInError(inst *state.Instance) string {
	r := inst.Again
	if r == nil || r.At.IsZero() {
		return "it is in ERROR there until the node joins again, or until clmgr clear or clmgr online"
	}
	if m.due(r) {
		return ""
	}
	m.wake(r.At)
	return "it is in ERROR there; the cluster tries again at " + r.At.UTC().Format(time.RFC3339)
}

// staysDown reports whether only an operator or a joining node restarts the group, as BO prescribes after an
// application failure.
func (m *model) staysDown(g *group) bool {
	if g.def.Fallover != cluster.FalloverBringOffline {
		return false
	}
	return slices.ContainsFunc(g.def.Nodes, func(n string) bool {
		mk := g.st.Marks[n]
		return mk != nil && mk.Kind == state.MarkApplication
	})
}

// lookAtRetry decides whether a group in ERROR is retried now or, if not, when.
func (m *model) lookAtRetry(g *group) {
	r := g.st.Retry
	switch {
	case g.def.Concurrent():
	case g.st.Phase != state.PhaseError:
		g.retries = r != nil && !r.At.IsZero()
	case r == nil: // given up by a leader without retry support
		g.retries = !m.old && !m.staysDown(g)
	case r.At.IsZero():
	case m.due(r):
		g.retries = true
	default:
		m.wake(r.At)
	}
}

// inError returns what a group in ERROR waits for, or "" if it is retried now.
func inError(g *group) string {
	switch r := g.st.Retry; {
	case g.retries:
		return ""
	case r != nil && !r.At.IsZero():
		return "it is in ERROR; the cluster tries again at " + r.At.UTC().Format(time.RFC3339) + ". To try now: clmgr clear resource_group " + g.def.Name
	}
	return "it is in ERROR until a node of its list joins, or until clmgr clear, online or move"
}

// oldestFirst sorts the nodes by when an application of the members failed there, oldest first, so that every node gets
// its turn.
func (m *model) oldestFirst(members, nodes []int) []int {
	failed := func(k int) time.Time {
		var at time.Time
		for _, i := range members {
			if mk := m.groups[i].st.Marks[m.nodes[k].name]; mk != nil && mk.Kind == state.MarkApplication && mk.At.After(at) {
				at = mk.At
			}
		}
		return at
	}
	out := slices.Clone(nodes)
	slices.SortStableFunc(out, func(a, b int) int { return failed(a).Compare(failed(b)) })
	return out
}
