package decisions

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The planner makes no move for a mere preference while a node warns of it. But a warning can take half a minute to appear,
// so such a move waits until both nodes have looked again. This only delays stops of groups that run well. It frees nothing,
// and no start or proof waits for it.

// lookLasts is how long the result of a look counts.
const lookLasts = 2 * time.Second

// A lossLook asks whether some moves would lose data.
type lossLook struct {
	about []scheduler.Preference
	ended lease.Instant // 0 while the nodes look
	found concern.Board
}

// withLosses returns the state to plan on. It includes the warnings of a recent look, which the log may still lack.
func (led *Lead) withLosses(view *state.State, now lease.Instant) *state.State {
	if l := led.look; l != nil && l.ended != 0 && now.Sub(l.ended) > lookLasts {
		led.look = nil
		led.Duties.Replan()
	}
	if led.look == nil || len(led.look.found) == 0 {
		return view
	}
	warned := *view
	warned.Concerns = slices.Concat(view.Concerns, led.look.found)
	return &warned
}

// afterLook returns the decisions that need not wait for a look, and starts the look that the others wait for.
func (ds *Decisions) afterLook(led *Lead, view *state.State, res scheduler.Result) []scheduler.Decision {
	if ds.needs.LossesOfStop == nil || !slices.ContainsFunc(res.Decisions, res.MayServePreference) {
		return res.Decisions
	}
	switch l := led.look; {
	case l != nil && l.ended == 0:
	case l != nil && !slices.ContainsFunc(res.Preferred, func(p scheduler.Preference) bool { return !slices.Contains(l.about, p) }):
		return res.Decisions
	default:
		ds.lookForLosses(led, view, res.Preferred)
	}
	return slices.DeleteFunc(res.Decisions, res.MayServePreference)
}

func (ds *Decisions) lookForLosses(led *Lead, view *state.State, about []scheduler.Preference) {
	byNode := map[string][]string{}
	for _, p := range about {
		for _, node := range view.NodeNames() {
			if (node == p.To || view.Instance(p.Group, node).Held) && !slices.Contains(byNode[node], p.Group) {
				byNode[node] = append(byNode[node], p.Group)
			}
		}
	}
	l := &lossLook{about: about}
	led.look = l
	ds.Go(func(context.Context) {
		found := ds.needs.LossesOfStop(led.Context, byNode)
		ds.OnLoop(func() {
			l.ended, l.found = ds.Now(), found
			led.Duties.Replan()
		})
	})
}
