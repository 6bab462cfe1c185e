package verdict

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// groupLacksData reports a group that is offline because no node that could run it has a current copy.
func groupLacksData(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if p := LacksData(j.st, g); p != nil {
			p.Object, p.What = g.Name, g.Name+" is offline, because "+p.What
			j.add(*p)
		}
	})
}

// eachCopy calls f for the copies of all groups, including those that an earlier rule has reported: a repair of the
// group does not repair its copies.
func (j *judge) eachCopy(f func(g *api.Group, c *api.Copy)) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; g.Copies != nil {
			for k := range g.Copies.Nodes {
				f(g, &g.Copies.Nodes[k])
			}
		}
	}
}

// standbyFailed leaves out kept copies, whose standby cannot work until they are discarded.
func standbyFailed(j *judge) {
	j.eachCopy(func(g *api.Group, c *api.Copy) {
		if c.Standby == api.StandbyFailed && c.State != api.CopyKept {
			j.add(api.Problem{Object: g.Name, Node: c.Node, What: "the standby of " + g.Name + " has failed on " + c.Node, Why: c.Detail, Since: c.StandbySince,
				Advice: "Repair it on " + c.Node + ", which cannot take the group over until then. To see the copies", Command: "clmgr explain " + g.Name})
		}
	})
}

// copyKept advises to discard a copy only once the source has proven itself, and the node has looked at its data.
func copyKept(j *judge) {
	j.eachCopy(func(g *api.Group, c *api.Copy) {
		if c.State == api.CopyKept && !g.Copies.New && c.Standby != api.StandbyStarting && LacksData(j.st, g) == nil {
			j.add(api.Problem{Object: g.Name, Node: c.Node, What: "the copy of " + g.Name + " on " + c.Node + " is kept, and does not follow the primary",
				Why:     "it may have data that no other copy has",
				Advice:  "Save what you need from " + c.Node + ". Only then let its copy be overwritten",
				Command: discardCommand(g, c.Node), Risky: true})
		}
	})
}

// oneCopy warns of a running group that no standby could take over without a loss.
func oneCopy(j *judge) {
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		holder := Holder(g)
		current := g.Copies.Where(api.CopyCurrent)
		ready := slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.Secondary == api.GroupOnline })
		if g.Copies == nil || !serves(g) || len(g.Nodes) < 2 && len(current) > 0 || len(current) > 1 && (ready || g.Suspended) {
			continue
		}
		if len(current) == 0 {
			j.add(api.Problem{Object: g.Name, Node: holder, What: "no copy of " + g.Name + " is known to be current, so it would not start again",
				Why: g.Copies.On(holder).Reason, Advice: "If no other node has newer data than " + holder + ", confirm that",
				Command: lossCommand(g, holder), Risky: true})
			continue
		}
		others := slices.DeleteFunc(slices.Clone(g.Nodes), func(n string) bool { return n == holder })
		p := api.Problem{Object: g.Name, Node: holder, Why: copiesAre(j.st, g, others), Since: g.Copies.On(others[0]).Since,
			What:   "no standby of " + g.Name + " is ready, so a failure of " + holder + " stops the group",
			Advice: "Bring a standby back. To see the copies", Command: "clmgr explain " + g.Name}
		if len(current) == 1 {
			p.What = "only " + current[0] + " has a current copy of " + g.Name + ", so its failure stops the group"
		}
		for _, node := range others {
			if g.On(node).Secondary == api.GroupAcquiring {
				p.Advice, p.Command = "Wait until "+node+" has caught up. To see how far it is", "clmgr explain "+g.Name
				break
			}
			if n := j.st.Node(node); n != nil && n.State == api.NodeOffline && n.Incarnation > 0 {
				p.Advice, p.Command = "Start cluster services on "+node+", so that it catches up", "clmgr online node "+node
			}
		}
		j.add(p)
	}
}

// lacksStandby reports whether oneCopy has said already that a group would not be taken over.
func (j *judge) lacksStandby(g *api.Group) bool {
	return slices.ContainsFunc(j.found, func(p api.Problem) bool { return p.Code == "one_copy" && p.Object == g.Name })
}
