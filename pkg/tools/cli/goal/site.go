package goal

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// SiteGoal is reached when the groups run in the site, with those that stay in one site with them, and when those that
// had to stop run again.
func SiteGoal(before *api.Status, groups []string, site string) Goal {
	all := withSameSite(before, groups)
	g := MoveGoal(before, all, "")
	online := g.Missing
	g.Missing = func(st *api.Status) (out []string) {
		for _, name := range all {
			if x := st.Group(name); x != nil && slices.ContainsFunc(x.OnlineOn(), func(node string) bool { return st.SiteOf(node) != site }) {
				out = append(out, "waiting for "+name+" to change to site "+site)
			}
		}
		if len(out) > 0 {
			return out
		}
		return online(st)
	}
	return g
}

// withSameSite adds the running groups that would follow these to another site.
func withSameSite(st *api.Status, groups []string) []string {
	all := slices.Clone(groups)
	for _, x := range st.Dependencies {
		if x.Kind != api.InSameSite || !slices.ContainsFunc(x.Groups, func(name string) bool { return slices.Contains(groups, name) }) {
			continue
		}
		for _, name := range x.Groups {
			if g := st.Group(name); g != nil && len(g.OnlineOn()) > 0 && !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all
}
