package health

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// FewSteps is the length of the longest plan that can be read without a summary.
const FewSteps = 8

// Summarise says what a plan does to the groups, in one sentence for all that fare alike. Those that stop come first.
func Summarise(p api.Preview) []string {
	var fates []string
	groups := map[string][]string{}
	add := func(group, fate string) {
		fates, groups[fate] = union(fates, fate), append(groups[fate], group)
	}
	changed := map[string]bool{}
	for _, ends := range []bool{true, false} {
		for _, g := range p.Groups {
			if changed[g.Group] = true; g.Ends() != ends {
				continue
			}
			unwatched := slices.ContainsFunc(g.After, func(p api.PreviewPlace) bool { return p.State == api.GroupUnmanaged })
			switch on := join(api.Online(g.After)); {
			case ends:
				add(g.Group, "will not serve clients any more")
			case unwatched:
				add(g.Group, "will go on running, unwatched")
			default:
				add(g.Group, "will run on "+cmp.Or(on, "no node"))
			}
		}
	}
	for _, step := range p.Steps {
		if !changed[step.Group] {
			changed[step.Group] = true
			add(step.Group, "will be restarted")
		}
	}
	for i, fate := range fates {
		fates[i] = Some(groups[fate]) + " " + fate
	}
	return fates
}
