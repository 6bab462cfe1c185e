package decisions

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// When the last groups leave a leader whose link loses packets, the lead and any repository voter follow them (package
// quality). A lease that began before that would come across the bad link, and its lapse would reset the clean node. So
// this leader leaves those starts to the next. This only delays starts, and no start after a failure.

// successorWait is how long the starts wait for another leader.
const successorWait = 8 * time.Second

// leaveToSuccessor returns the decisions that need not wait for another leader.
func (ds *Decisions) leaveToSuccessor(led *Lead, view *state.State, list []scheduler.Decision, now lease.Instant) []scheduler.Decision {
	waits := func(d scheduler.Decision) bool {
		if d.Op != scheduler.OpAcquire || d.Node == ds.Name() {
			return false
		}
		in := view.Groups[d.Group].Intent
		return in != nil && in.From == ds.Name() && (in.Cause == state.CauseNetwork || in.Cause == state.CauseMove)
	}
	if !view.Concerns.BlamesLinkOf(ds.Name()) || !member.OthersAreMajority(ds.Member, view) || keepsGroups(view, ds.Name()) {
		ds.waitsSince = 0
		return list
	}
	if !slices.ContainsFunc(list, waits) {
		return list
	}
	ds.waitsSince = cmp.Or(ds.waitsSince, now)
	left := successorWait - now.Sub(ds.waitsSince)
	if left <= 0 {
		return list
	}
	time.AfterFunc(left, func() { ds.OnLoop(led.Duties.Replan) })
	return slices.DeleteFunc(list, waits)
}

func keepsGroups(view *state.State, node string) bool {
	for name := range view.Groups {
		if i := view.Instance(name, node); i.Held && i.State != state.Releasing {
			return true
		}
	}
	return false
}
