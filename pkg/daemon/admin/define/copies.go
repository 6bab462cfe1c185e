package define

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// copyEffects describes what a definition does to the copies of replicated data. forgets has those effects after which
// an operator could name a source with old data, and nothing would object.
func copyEffects(view *state.State, d *cluster.Definition) (effects, forgets []string) {
	d = d.Clone()
	d.Defaults()
	sets := copies.Fit(view.Definition, d.Indexed(), func(group string) *copies.Set { return view.Group(group).Copies })
	for _, name := range view.GroupNames() {
		was := view.Group(name).Copies
		if was.IsNew() || len(was.Current) == 0 {
			continue
		}
		now, nodes := successor(view, sets, name), view.Definition.Group(name).Nodes
		switch {
		case now == nil:
			text := fmt.Sprintf("the cluster forgets that the current data of group %s is on %s", name, strings.Join(was.Current, " and "))
			effects = append(effects, text)
			if sets[name] != nil || len(was.Current) < len(nodes) {
				forgets = append(forgets, text)
			}
		case len(now.Current) == 1 && len(was.Current) > 1:
			effects = append(effects, fmt.Sprintf("only %s will have a current copy of group %s", now.Current[0], name))
		}
	}
	return effects, forgets
}

// successor returns the set that continues a group's record, under its own name or another; nil if there is none.
func successor(view *state.State, sets map[string]*copies.Set, group string) *copies.Set {
	was := view.Group(group).Copies
	if now := sets[group]; now != nil && now.Of == was.Of {
		return now
	}
	for name, now := range sets {
		old := view.Group(name)
		own := old != nil && old.Copies != nil && old.Copies.Of == was.Of
		if !own && now.Of == was.Of && slices.ContainsFunc(was.Current, now.IsCurrent) {
			return now
		}
	}
	return nil
}

// keepsCopies refuses a definition that loses the record of which copies are current, for example with another data
// directory.
func (defs *Definitions) keepsCopies(view *state.State, d *cluster.Definition) error {
	_, forgets := copyEffects(view, d)
	if len(forgets) == 0 || withDefinition(view, d.Clone(), defs.Wall()) == nil { // the log refuses that, and says why
		return nil
	}
	return api.Errorf(api.CodeRefused, "nothing was changed, because with this change %s. A source would have to be named again, "+
		"and nothing could check that choice. Note where the data is, and use clmgr --force to go on anyway", strings.Join(forgets, ", and "))
}
