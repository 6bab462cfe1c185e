package groups

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
)

// An operator who takes a group out of the cluster's control (unmanage, suspend) may restart its application by hand.
// When the group is handed back (manage, resume), whatever runs then belongs to it. Probes, starts and stops pass this
// on to the executors, which otherwise recognise an application as ours only if this node started it in this boot.

// handedOver reports whether the instance was UNMANAGED and its node has not yet reported adopting it.
func handedOver(i state.Instance) bool { return i.Held && i.Outside }

// startedHere reports whether, according to the log, this node started the instance in this boot. A restarted daemon
// relies on that if its own record is missing: the released version kept no record of an application that it found
// already running.
func (gs *Groups) startedHere(i state.Instance) bool {
	return i.Held && i.State == state.Online && gs.Shared.Incarnation != 0 && i.Incarnation == gs.Shared.Incarnation
}

// ReconcileHandovers probes, once, each group that runs here and was resumed since the last pass.
func (gs *Groups) ReconcileHandovers(view *state.State) {
	for name, g := range gs.all {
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
