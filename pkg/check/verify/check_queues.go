package verify

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// checkEndlessQueues finds the groups that could never leave a node which has lost all paths to their disks.
func checkEndlessQueues(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		in.eachGroup(func(g *cluster.ResourceGroup) {
			if disks := f.EndlessQueues[g.Name]; len(disks) > 0 && len(g.Nodes) > 1 && !g.Concurrent() && g.OnReleaseFailure == cluster.OnReleaseFailureError {
				h.add(n.Name, "resource_group "+g.Name, "multipath queues without limit for %s, and ON_RELEASE_FAILURE is error", strings.Join(disks, ", "))
			}
		})
	})
}
