package health

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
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
			n, kind := j.st.Node(in.Node), problem.GroupNotRunning
			if in.Observed == api.Unknown && n != nil && n.State == api.NodeDead {
				kind = problem.GroupPerhapsDownWithNode
			} else if in.Observed == api.Unknown {
				kind = problem.GroupPerhapsNotRunning
			} else if EndedWithNode(j.st, in) && !runs(g) {
				kind = problem.GroupDownWithNode
			}
			how, command := "unmanaged", "clmgr manage resource_group "+g.Name
			if in.State == api.GroupOnline {
				how, command = "suspended", "clmgr resume resource_group "+g.Name
			} else if n != nil && n.State != api.NodeNormal {
				command = "clmgr online node " + in.Node
			}
			p := j.add(kind.About(g.Name).With("holder", in.Node).With("how", how).With("command", command).Because(in.Reason))
			if lack := LacksData(j.st, without(g, i)); kind == problem.GroupDownWithNode && lack != nil { // no other node could start it
				p.Advice, p.Command, p.Risky = lack.Advice, lack.Command, lack.Risky
			}
		}
	})
}

// EndedWithNode reports whether an instance that was left running is known to have stopped, and its node is down.
func EndedWithNode(st *api.Status, in *api.Instance) bool {
	n := st.Node(in.Node)
	return in.Observed == api.GroupOffline && n != nil && n.State == api.NodeDead
}

// without returns a group as it would be with one instance offline.
func without(g *api.Group, instance int) *api.Group {
	out := *g
	out.Instances = slices.Clone(g.Instances)
	out.Instances[instance].State = api.GroupOffline
	return &out
}
