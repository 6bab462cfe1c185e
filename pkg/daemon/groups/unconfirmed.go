package groups

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func (gs *Groups) raiseUnconfirmed(view *state.State) {
	if view.Current(gs.Name(), gs.Shared.Incarnation) {
		gs.Concerns.Raise(concern.BootSource, nil)
	}
	gs.Concerns.Raise("unconfirmed", gs.unconfirmed(view))
}

func (gs *Groups) stopUnconfirmed(group, why string) concern.Concern {
	return concern.Of(problem.StopUnconfirmed.About(group).In(group).On(gs.Name()).Because(why))
}

// unconfirmed says why this node has not freed the groups that wait for it after a boot or a restore. The log knows only
// that they wait. It also names those that are online in the log, but that this daemon cannot see.
func (gs *Groups) unconfirmed(view *state.State) (list []concern.Concern) {
	n := view.Node(gs.Name())
	if n == nil {
		return nil
	}
	for name, g := range gs.all {
		if g.notStopped == "" {
			continue
		}
		i := view.Instance(name, gs.Name())
		if i.Held && i.State == state.Online && i.Incarnation == n.Incarnation && g.Known.Started == 0 && !suspended(view, name) {
			list = append(list, concern.Of(problem.GroupUnseen.About(name).In(name).On(gs.Name()).Because(g.notStopped)))
			continue
		}
		awaited := i.Held && (i.Incarnation != n.Incarnation || i.State == state.Unknown) && i.State != state.Unmanaged ||
			!i.Held && n.Unaccounted != nil && slices.Contains(n.Unaccounted.Groups, name)
		if awaited && (len(n.Former) > 0 || n.Unaccounted != nil || n.Forced) {
			list = append(list, gs.stopUnconfirmed(name, g.notStopped))
		}
	}
	return list
}

// noteNotStopped keeps the first words, because each change would be written to the log.
func (g *Group) noteNotStopped(d *resources.Done) {
	switch {
	case d.Status == executor.Stopped || d.Job == resources.JobStart:
		g.notStopped = ""
	case g.notStopped == "" && (d.Job == resources.JobStop || d.Job == resources.JobProbe && d.Status == executor.Unknown):
		g.notStopped = d.Sentence
	}
}
