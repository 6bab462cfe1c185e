package health

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Nobody is told to wait for something that has not advanced for its usual time.

// usualRecovery is the time in which a restart or a promotion shows a result.
const usualRecovery = time.Minute

func (j *judge) overdue(since *time.Time, usual time.Duration) bool {
	return since != nil && j.st.Time.Sub(*since) > usual
}

// slowOn returns the node on which one step of a group has taken longer than usual, or "".
func (j *judge) slowOn(g *api.Group) string {
	for _, step := range j.st.Pending {
		if step.Group == g.Name && j.overdue(step.Since, usualRecovery) {
			return step.Node
		}
	}
	return ""
}

// dragsOn returns the node on which a replicated group has been waiting or starting for too long, or "". A promotion
// takes seconds, whereas other applications may need minutes on any day.
func (j *judge) dragsOn(g *api.Group) string {
	long := func(since *time.Time) bool { return j.overdue(since, usualRecovery) }
	if g.Copies == nil || runs(g) {
		return ""
	}
	for _, in := range g.Instances {
		if in.State == api.GroupAcquiring && long(in.Since) {
			return in.Node
		}
	}
	if g.Queued != nil && long(g.Queued.Since) {
		return g.Queued.Node
	}
	return ""
}

// holdsUp reports whether a problem keeps a node from giving the answer that a group's start waits for.
func holdsUp(st *api.Status, p *api.Problem, group string) bool {
	g := st.Group(group)
	return p.Code == problem.StopUnconfirmed.Code && p.Group == group || p.Code == problem.DiskStalled.Code && g != nil && g.Forecast != ""
}

// startBlocked comes before the rules that would call such a start under way.
func startBlocked(j *judge) {
	j.eachFirstInstance(api.GroupAcquiring, func(g *api.Group, in *api.Instance) {
		if gone := j.deadmanGone(in.Node); gone != nil && !runs(g) {
			takeRemedy(j.add(problem.StartBlocked.About(g.Name).On(in.Node)), gone)
		}
	})
}
