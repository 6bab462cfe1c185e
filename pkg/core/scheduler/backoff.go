package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file says when a group that no node could take is tried again.

// pauses are the pauses after the first, the second, ... time that no node could take a group. The last one is repeated.
var pauses = []time.Duration{15 * time.Second, 15 * time.Second, 30 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 5 * time.Minute}

// calm is how long after a failure the backoff resets for a group that has been online since. It does not reset for a
// group that keeps starting and then failing quickly.
const calm = 30 * time.Minute

// retryAfter returns the next retry after a failure that happens now. was describes the earlier failures, or is nil.
func retryAfter(was *state.Retry, now time.Time) *state.Retry {
	r := &state.Retry{Tries: 1, Failed: now.UTC()}
	if was != nil && (!was.At.IsZero() || now.Sub(was.Failed) < calm) {
		r.Tries += was.Tries
	}
	r.At = r.Failed.Add(pauses[min(r.Tries, len(pauses))-1])
	return r
}

// retryDue reports whether it is time for the next retry. Clocks differ and can be set, so a failure far in the future is
// treated as past.
func retryDue(r *state.Retry, now time.Time) bool {
	return !now.Before(r.At) || now.Before(r.Failed.Add(-time.Minute))
}

// neverRetried reports whether only an operator or a joining node restarts the group, as BO prescribes after an
// application failure.
func neverRetried(d *cluster.ResourceGroup, g *state.Group) bool {
	if d.Fallover != cluster.FalloverBringOffline {
		return false
	}
	return slices.ContainsFunc(d.Nodes, func(n string) bool {
		mk := g.Marks[n]
		return mk != nil && mk.Kind == state.MarkApplication
	})
}

// reopens reports whether a required condition has begun to pass on a node since the group was given up. The group
// then need not wait for its next retry.
func reopens(v *state.State, def *cluster.ResourceGroup, g *state.Group, conditions []*cluster.Condition) bool {
	givenUp, waits := waitsSince(g)
	if !waits {
		return false
	}
	for _, d := range conditions {
		for _, node := range def.Nodes {
			if r, _ := v.ConditionOn(d, node); d.Required && r.Passing && r.Index > givenUp {
				return true
			}
		}
	}
	return false
}

// heardAgain reports whether a node that was silent when the group was given up answers again, and has not failed to
// run it. The group then need not wait for its next retry.
func heardAgain(v *state.State, def *cluster.ResourceGroup, g *state.Group) bool {
	givenUp, waits := waitsSince(g)
	return waits && slices.ContainsFunc(v.Events(0), func(e state.Event) bool {
		return e.Name == state.EventNodeFound && e.Index > givenUp && def.Has(e.Node) && g.Marks[e.Node] == nil && v.Node(e.Node).Up()
	})
}

// waitsSince returns the log index at which a group that waits for a retry was given up.
func waitsSince(g *state.Group) (index uint64, waits bool) {
	if g.Phase != state.PhaseError || g.Retry == nil || g.Retry.At.IsZero() {
		return 0, false
	}
	for _, i := range g.Instances {
		index = max(index, i.Since)
	}
	return index, true
}

// oldestFirst sorts nodes by when an application of the groups failed there, oldest first, so that every node gets its
// turn. Both are given by their places in the definition.
func oldestFirst(v *state.State, groups, nodes []int) []int {
	failed := func(k int) (at time.Time) {
		for _, i := range groups {
			g := v.Groups[v.Definition.ResourceGroups[i].Name]
			if mk := g.Marks[v.Definition.Nodes[k].Name]; mk != nil && mk.Kind == state.MarkApplication && mk.At.After(at) {
				at = mk.At
			}
		}
		return at
	}
	out := slices.Clone(nodes)
	slices.SortStableFunc(out, func(a, b int) int { return failed(a).Compare(failed(b)) })
	return out
}

// Retries reports whether an exclusive group is being retried. If its retry is still to come, at says when.
func Retries(d *cluster.ResourceGroup, g *state.Group, now time.Time) (retries bool, at time.Time) {
	switch r := g.Retry; {
	case d.Concurrent():
	case g.Phase != state.PhaseError:
		retries = r != nil && !r.At.IsZero()
	case r == nil: // the entry that gave it up set no time
		retries = !neverRetried(d, g)
	case r.At.IsZero():
	case retryDue(r, now):
		retries = true
	default:
		at = r.At
	}
	return retries, at
}

// retrySentence says what a group in ERROR waits for.
func retrySentence(g *state.Group) string {
	if r := g.Retry; r != nil && !r.At.IsZero() {
		return "it is in ERROR; the cluster tries again at " + r.At.UTC().Format(time.RFC3339) + ". To try now: clmgr clear resource_group " + g.Name
	}
	return "it is in ERROR until a node of its list joins, or until clmgr clear, online or move"
}
