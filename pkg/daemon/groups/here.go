package groups

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Queries about what runs here. Each caller has its own purpose and errs on a different side: one that releases must
// know that nothing runs, and one that kills must not spare a node whose state is unknown.

// AllStopped reports whether each group was seen stopped here and has no job in progress.
func (gs *Groups) AllStopped(view *state.State) bool {
	for _, name := range view.GroupNames() {
		g := gs.groups[name]
		if g == nil || g.Job != "" || g.Known.Started != 0 || g.SeenAt == 0 || g.Status != executor.Stopped {
			return false
		}
	}
	return true
}

// NothingRuns reports whether each group was seen stopped here, and whether that is known.
func (gs *Groups) NothingRuns(view *state.State) (idle, known bool) {
	idle = true
	for _, name := range view.GroupNames() {
		switch g := gs.Get(name); {
		case g.Known.Started != 0 || g.Job == resources.JobStart || g.Job == resources.JobStop || g.Job == resources.JobChange:
			idle = false
		case g.Job != "" || g.SeenAt == 0:
			return false, false
		case g.Status != executor.Stopped:
			idle = false
		}
	}
	return idle, true
}

// MayRun reports whether any part of a group may be running here.
func (gs *Groups) MayRun(view *state.State) bool {
	names := slices.Concat(view.GroupNames(), gs.Names())
	runs := len(names) == 0 // this process knows nothing yet
	for _, name := range names {
		g := gs.groups[name]
		runs = runs || g == nil || g.Known.Started != 0 || g.Seen() != nodeplan.SeenStopped
	}
	return runs
}

// A Held is a group that this node may have running, at a generation.
type Held struct {
	Group      string
	Generation uint64
}

// Held lists the groups that this node may have running.
func (gs *Groups) Held() []Held {
	var out []Held
	for name, g := range gs.all {
		seen := g.Seen()
		switch {
		case g.Job == resources.JobStart || g.Job == resources.JobStop || g.Known.Started != 0:
		case g.Job != "" || seen == nodeplan.NotProbed || seen == nodeplan.SeenStopped:
			continue
		case gs.Shared.CaughtUp && state.Unclaimed(gs.View(), name, gs.Name()): // it is not the cluster's
			continue
		}
		out = append(out, Held{Group: name, Generation: max(g.Known.Started, g.Generation)})
	}
	return out
}

// Standing returns the local state of each of this node's groups, for the status.
func (gs *Groups) Standing(view *state.State) map[string]string {
	out := make(map[string]string, len(gs.groups))
	for _, name := range view.GroupNames() {
		if g := gs.groups[name]; g != nil && view.Definition.Group(name).Has(gs.Name()) {
			out[name] = g.Stands(view.Instance(name, gs.Name()))
		}
	}
	return out
}
