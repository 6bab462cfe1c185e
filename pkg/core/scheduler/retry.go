package scheduler

import (
	"cmp"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Many failures are transient: a disk array that starts more slowly than the servers, an address in use elsewhere, a
// full file system. So a group that no node could take is retried automatically with growing pauses, and is in ERROR in
// between. A retry disturbs nothing: it displaces no group and moves no running member of a same-node set.

// nextRetry returns the retry for a decision to give the group up.
func (m *model) nextRetry(g *group) *state.Retry {
	r := retryAfter(g.st.Retry, m.now)
	if neverRetried(g.def, g.st) {
		r.At = time.Time{}
	}
	return r
}

// giveUpInstance schedules the retry of a concurrent group's failed instance.
func (m *model) giveUpInstance(g *group, r int) {
	inst := g.insts[r]
	if inst == nil || inst.Held || inst.State != state.Error || inst.Again != nil && !inst.Again.At.IsZero() || g.st.Offline || g.st.Suspended {
		return
	}
	n := m.nodes[g.list[r]].name
	why := cmp.Or(inst.Sentence, "it has failed there")
	m.res.Decisions = append(m.res.Decisions, Decision{Op: OpGiveUp, Group: g.def.Name, Node: n, Generation: inst.Generation, Retry: retryAfter(inst.Again, m.now), Reason: why})
}

// instanceInError returns what a failed instance of a concurrent group waits for, or "" if it is retried now.
func (m *model) instanceInError(inst *state.Instance) string {
	r := inst.Again
	if r == nil || r.At.IsZero() {
		return "it is in ERROR there until the node joins again, or until clmgr clear or clmgr online"
	}
	if retryDue(r, m.now) {
		return ""
	}
	m.wake(r.At)
	return "it is in ERROR there; the cluster tries again at " + r.At.UTC().Format(time.RFC3339)
}

// lookAtRetry decides whether a group in ERROR is retried now or, if not, when.
func (m *model) lookAtRetry(g *group) {
	var at time.Time
	if g.retries, at = Retries(g.def, g.st, m.now); !at.IsZero() {
		g.retries = heardAgain(m.v, g.def, g.st)
		m.wake(at)
	}
}
