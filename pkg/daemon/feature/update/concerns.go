package update

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const concernSource = "update"

// raise raises a concern for an update that runs, or needs an operator. Every node does so from its own copy, so that
// a new leader has the list at once.
func (u *Updates) raise() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.Concerns.RaiseForCluster(concernSource, concernsOf(u.progress.Run, u.Wall()))
}

func concernsOf(r *rules.Run, now time.Time) []concern.Concern {
	if r == nil {
		return nil
	}
	if p := r.FailedPart(); p != nil && !r.Dismissed {
		return concern.Only(problem.UpdateFailed.New().Because(p.Failed))
	}
	if why, advice := r.Stuck(now); why != "" {
		return concern.Only(problem.UpdateStuck.New().Because(why).With("advice", advice))
	}
	if r.Ended() {
		return nil
	}
	where := ""
	if p := r.Current(); p != nil {
		where = " on " + p.Node
	}
	return concern.Only(problem.UpdateRunning.New().With("where", where).Because("it was asked by " + r.By))
}
