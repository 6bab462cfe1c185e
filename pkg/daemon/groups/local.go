package groups

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// localGroups is the last result of Groups.Local, with all that it was made of.
type localGroups struct {
	byName     map[string]nodeplan.LocalGroup
	definition *cluster.Definition
	tombstones uint64 // their revision
	sources    []localSource
}

type localSource struct {
	group *Group
	was   nodeplan.LocalGroup
}

func (s localSource) changed() bool { return s.group.local() != s.was }

// Local returns the state of the groups here, as input for the node's own rule. The map stays the same as long as that
// state does, so do not change it.
func (gs *Groups) Local(view *state.State) map[string]nodeplan.LocalGroup {
	if view.Definition != nil && view.Definition != gs.local.definition {
		gs.followStarts(view.Definition)
	}
	revision := gs.needs.Tombstones.Revision() // first, so that it is not newer than the tombstones below
	if last := &gs.local; last.byName != nil && last.definition == view.Definition && last.tombstones == revision &&
		len(last.sources) == len(gs.groups) && !slices.ContainsFunc(last.sources, localSource.changed) {
		return last.byName
	}
	out, sources := make(map[string]nodeplan.LocalGroup, len(gs.groups)), gs.local.sources[:0]
	for name, generation := range gs.needs.Tombstones.Highest() {
		out[name] = nodeplan.LocalGroup{Tombstone: generation}
	}
	for name, g := range gs.groups {
		l := g.local()
		sources = append(sources, localSource{g, l})
		l.Tombstone = out[name].Tombstone
		if d := view.Definition; d != nil && d.Group(name) != nil {
			l.Empty = d.Group(name).Empty()
		}
		out[name] = l
	}
	gs.local = localGroups{out, view.Definition, revision, sources}
	return out
}

// local returns what the group's own state contributes to Groups.Local.
func (g *Group) local() nodeplan.LocalGroup {
	l := g.Known
	l.Seen, l.Busy, l.Unstopped = g.Seen(), busyOf(g.Job), g.unstopped
	l.Awaited = g.Watch != nil && g.Watch.awaited
	if g.Watch != nil && g.Watch.Failed != "" {
		l.AppFailed, l.AppWhy = g.Watch.Generation, g.Watch.Failed
	}
	return l
}
