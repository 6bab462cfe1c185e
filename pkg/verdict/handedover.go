package verdict

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
)

// groupLeft reports suspended and unmanaged groups that have stopped, or may have. An operator who stops the
// application is doing the maintenance, so that is only a warning. The loss of the node is an outage.
func groupLeft(j *judge) {
	j.eachGroup(func(g *api.Group) {
		for i := range g.Instances {
			in := &g.Instances[i]
			if in.Observed == "" {
				continue
			}
			n, kind := j.st.Node(in.Node), cause.GroupNotRunning
			if in.Observed == api.Unknown && n != nil && n.State == api.NodeDead {
				kind = cause.GroupPerhapsDownWithNode
			} else if in.Observed == api.Unknown {
				kind = cause.GroupPerhapsNotRunning
			} else if n != nil && n.State == api.NodeDead && !serves(g) {
				kind = cause.GroupDownWithNode
			}
			how, command := "unmanaged", "clmgr manage resource_group "+g.Name
			if in.State == api.GroupOnline {
				how, command = "suspended", "clmgr resume resource_group "+g.Name
			} else if n != nil && n.State != api.NodeNormal {
				command = "clmgr online node " + in.Node
			}
			j.add(kind.About(g.Name).With("holder", in.Node).With("how", how).With("command", command).Because(in.Reason))
		}
	})
}
