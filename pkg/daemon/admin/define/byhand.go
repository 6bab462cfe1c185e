package define

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/adoption"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A change starts what it gives to a group, so it first asks the nodes what they have of that, as a request does.

// disksAreFree cannot be forced, because a disk that two nodes mount is destroyed.
func (defs *Definitions) disksAreFree(ctx context.Context, view *state.State, d *cluster.Definition) error {
	gains := func(g *cluster.ResourceGroup) bool {
		var had []cluster.Thing
		if old := view.Definition.Group(g.Name); old != nil {
			had = view.Definition.Things(old)
		}
		return len(g.FileSystems)+len(g.VolumeGroups) > 0 && slices.ContainsFunc(d.Things(g), func(t cluster.Thing) bool { return !slices.Contains(had, t) })
	}
	twice := func(u adoption.Use, holder string) bool { return u.Disk && holder != "" && holder != u.Node }
	if u := defs.usedElsewhere(ctx, view, d, gains, twice); u != nil {
		return api.Errorf(api.CodeRefused, "nothing was changed, because node %s has the %s of group %s, outside the cluster. "+
			"Stop and release that there, and try again", u.Node, u.Things, u.Group)
	}
	return nil
}

// newGroupsRunNowhere refuses to start or end what a node seems to have of a new group.
func (defs *Definitions) newGroupsRunNowhere(ctx context.Context, view *state.State, d *cluster.Definition) error {
	isNew := func(g *cluster.ResourceGroup) bool { return view.Group(g.Name) == nil }
	collides := func(u adoption.Use, holder string) bool {
		if u.Suspected {
			return holder != ""
		}
		return holder != u.Node && (holder != "" || view.Node(u.Node).Up()) // a node ends what it finds of another's group
	}
	if u := defs.usedElsewhere(ctx, view, d, isNew, collides); u != nil {
		return api.Errorf(api.CodeRefused, "nothing was changed, because node %s seems to have the %s of group %s already. "+
			"Stop that there, and try again. If it is something else, use clmgr -f", u.Node, u.Things, u.Group)
	}
	return nil
}

// usedElsewhere returns a use of a chosen group that matters, given the node that would run the group, or nil.
func (defs *Definitions) usedElsewhere(ctx context.Context, view *state.State, d *cluster.Definition,
	chosen func(*cluster.ResourceGroup) bool, matters func(u adoption.Use, holder string) bool) *adoption.Use {
	if defs.needs.InUse == nil || view.Definition == nil {
		return nil
	}
	var groups []string
	d = d.Indexed()
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; !g.Concurrent() && chosen(g) {
			groups = append(groups, g.Name)
		}
	}
	if len(groups) == 0 {
		return nil
	}
	uses := defs.needs.InUse(ctx, d, groups)
	if len(uses) == 0 {
		return nil
	}
	after := withDefinition(view, d, defs.Wall())
	if after == nil { // the log refuses that
		return nil
	}
	if p, err := simulate.Foresee(after, defs.Wall(), nil); err == nil {
		after = p.After
	}
	for i, u := range uses {
		if holder, _ := after.Group(u.Group).Holder(); matters(u, holder) {
			return &uses[i]
		}
	}
	return nil
}
