package groups

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// An operator who takes a group out of the cluster's hands (unmanage, suspend) may restart its application by himself. When he gives it
// back (manage, resume), what runs then is the group's: probes, starts and stops say so to the executors, because otherwise an
// application is only known to be ours if this node has started it in this boot.

// handedOver reports whether the instance was UNMANAGED, and its node has not said yet that it has adopted it.
func handedOver(i state.Instance) bool { return i.Held && i.Outside }

// startedHere reports whether the log says that this node has started the instance in this boot. A daemon that was started again believes it
// where its own record is missing: the released version made none of an application that it found at work.
func (gs *Groups) startedHere(i state.Instance) bool {
	return i.Held && i.State == state.Online && gs.Shared.Incarnation != 0 && i.Incarnation == gs.Shared.Incarnation
}

// TendHandovers looks once at each group that runs here and was resumed since the last pass.
func (gs *Groups) ReconcileHandovers(view *state.State) {
	for _, name := range slices.Sorted(maps.Keys(gs.groups)) {
		g := gs.groups[name]
		switch now := suspended(view, name); {
		case now:
			g.Known.Suspended = true
		case g.Known.Suspended:
			g.Known.Suspended, g.Known.Resumed = false, g.Known.Started != 0
		}
		if g.Known.Resumed && g.Job == "" {
			gs.BeginJob(view, name, g.Known.Started, resources.JobProbe)
		}
	}
}
