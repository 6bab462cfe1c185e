package update

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
)

// dataOn returns what the node's copies of replicated data mean for an update.
func dataOn(st *api.Status, node string) rules.Data {
	var d rules.Data
	for i := range st.Groups {
		g := &st.Groups[i]
		c, in := g.Copies.On(node), g.On(node)
		if c == nil || g.Copies.New || len(g.Nodes) < 2 {
			continue
		}
		if slices.Equal(g.Copies.Where(api.CopyCurrent), []string{node}) {
			d.Sole = "node " + node + " has the only current copy of group " + g.Name + "; see clmgr explain " + g.Name
		}
		// Without a primary a stale copy cannot catch up, so there is nothing to wait for.
		idle := g.Suspended || c.State != api.CopyCurrent && health.Holder(g) == ""
		ready := in.Secondary == api.GroupOnline || c.State == api.CopyCurrent && c.Standby == api.StandbyRunning // its server may stay down
		if !idle && in.State == api.GroupOffline && !ready {
			d.Behind = "node " + node + " could not take group " + g.Name + " over: " + health.CopyIs(st, g, node)
			d.CatchesUp = in.Secondary == api.GroupAcquiring
		}
	}
	return d
}
