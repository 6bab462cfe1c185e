package testtool

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// behind says why the standby on a node could not take a running group over, or returns "".
func behind(st *api.Status, g *api.Group, node string) string {
	if in := g.On(node); g.Copies == nil || len(g.OnlineOn()) == 0 || in.State != api.GroupOffline || in.Secondary == api.GroupOnline {
		return ""
	}
	return node + " is not ready to take " + g.Name + " over: " + health.CopyIs(st, g, node)
}

// standbysBehind lists the standbys on running nodes that could not take their groups over.
func standbysBehind(st *api.Status) []string {
	var out []string
	for i := range st.Groups {
		g := &st.Groups[i]
		for _, node := range g.Nodes {
			if why := behind(st, g, node); why != "" && st.Node(node).State == api.NodeNormal {
				out = append(out, why)
			}
		}
	}
	return out
}

// catchUp waits until the standbys are current again, because the next test may take their primary away. They cannot
// catch up while the test keeps a network down.
func (r *testRun) catchUp(ctx context.Context, what string, st api.Status) (api.Status, error) {
	if len(r.down) > 0 || len(standbysBehind(&st)) == 0 {
		return st, nil
	}
	return r.await(ctx, what, api.Reply{}, goal.Goal{Missing: standbysBehind, Failed: goal.NeverHopeless})
}
