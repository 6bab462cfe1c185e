package health

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// groupLacksData reports a group that is offline because no node that could run it has a current copy.
func groupLacksData(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if p := LacksData(j.st, g); p != nil {
			takeRemedy(j.add(problem.GroupLacksData.About(g.Name).With("lack", p.What)), p)
		}
	})
}

// copyApart is an error even while the group is meant to be offline, because clients may be writing to that copy.
func copyApart(j *judge) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; disputed(g) != "" {
			p := LacksData(j.st, g)
			takeRemedy(j.add(problem.CopyApart.About(g.Name).On(disputed(g)).With("dispute", p.What)), p)
		}
	}
}

// disputed returns the node whose copy keeps the group from starting, or "".
func disputed(g *api.Group) string {
	if g.Copies == nil || g.Copies.Dispute == nil {
		return ""
	}
	return g.Copies.Dispute.Node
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
		if c.Standby == api.StandbyFailed && c.State != api.CopyKept && c.Node != disputed(g) {
			j.add(problem.StandbyFailed.About(g.Name).On(c.Node).Because(c.Detail)).Since = c.StandbySince
		}
	})
}

// copyKept advises to discard a copy only once the source has proven itself, and the node has looked at its data.
func copyKept(j *judge) {
	j.eachCopy(func(g *api.Group, c *api.Copy) {
		if c.State == api.CopyKept && !g.Copies.New && c.Standby != api.StandbyStarting && LacksData(j.st, g) == nil {
			kind := problem.CopyKept
			if !runs(g) && g.Wanted == api.GroupOnline {
				kind = problem.CopyMayBeNeeded
			}
			j.add(kind.About(g.Name).On(c.Node))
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
		if g.Copies == nil || !runs(g) || len(g.Nodes) < 2 && len(current) > 0 || len(current) > 1 && (ready || g.Suspended) {
			continue
		}
		if len(current) == 0 && len(g.Copies.Unheard) > 0 {
			j.add(problem.CopyInDoubt.About(g.Name).On(holder).With("absent", join(g.Copies.Unheard)))
			continue
		}
		if len(current) == 0 {
			j.add(problem.NoCurrentCopy.About(g.Name).On(holder).Because(g.Copies.On(holder).Reason))
			continue
		}
		others := slices.DeleteFunc(slices.Clone(g.Nodes), func(n string) bool { return n == holder })
		c := problem.NoReadyStandby.About(g.Name).On(holder).Because(copiesAre(j.st, g, others))
		if len(current) == 1 {
			c = c.OfKind(problem.OneCopy).With("current", current[0])
		}
		remedy := c
		for _, node := range others {
			if g.Copies.On(node).Stalled {
				remedy = c.OfKind(problem.StandbyStalled).On(node).With("holder", holder)
			} else if g.On(node).Secondary == api.GroupAcquiring {
				remedy = c.OfKind(problem.StandbyCatchesUp).On(node)
				break
			}
			if n := j.st.Node(node); n != nil && lacksServices(n) {
				remedy = c.OfKind(problem.StandbyWithoutServices).On(node)
			}
		}
		p := j.add(c)
		p.Since, p.Advice, p.Command = g.Copies.On(others[0]).Since, remedy.Advice(), remedy.Command()
	}
}

// lacksStandby reports whether oneCopy has said already that a group would not be taken over.
func (j *judge) lacksStandby(g *api.Group) bool {
	return slices.ContainsFunc(j.found, func(p api.Problem) bool { return p.Code == problem.NoReadyStandby.Code && p.Object == g.Name })
}
