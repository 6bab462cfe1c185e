package cli

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The code in foretell*.go warns an operator of what a request will cost, before it is sent.

// warnOfLastCopy warns before a stop of cluster services after which a group depends on one node's data.
func warnOfLastCopy(s *session.Session, st *api.Status, r api.Request) {
	stops := func(node string) bool { return len(r.Nodes) == 0 || slices.Contains(r.Nodes, node) }
	for i := range st.Groups {
		g := &st.Groups[i]
		current, holder := g.Copies.Where(api.CopyCurrent), health.Holder(g)
		if len(g.Nodes) < 2 || !slices.ContainsFunc(current, stops) {
			continue
		}
		left := slices.DeleteFunc(slices.Clone(current), stops)
		switch {
		case len(current) == 1:
			s.Warn("only %s has a current copy of %s, so no other node can start it while %[1]s is away", current[0], g.Name)
		case holder != "" && stops(holder) && r.Manage == api.ManageUnmanage:
			s.Warn("while %s is unmanaged, only the copy on %s counts as current", g.Name, holder)
		case holder != "" && len(left) == 1 && (!stops(holder) || r.Manage == api.ManageMove):
			s.Warn("only %s will have a current copy of %s, so its failure stops the group until %s has caught up again",
				left[0], g.Name, console.Join(slices.DeleteFunc(current, func(n string) bool { return !stops(n) })))
		}
	}
}
