package verdict

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
)

// A Cause is a problem together with the problems that follow from it, such as a node that is down with its groups
// and its missing vote.
type Cause struct {
	Root    api.Problem
	Effects []api.Problem // the worst first
}

// Worst returns the most severe of the problems, or the root if none is worse.
func (c *Cause) Worst() *api.Problem {
	if len(c.Effects) > 0 && rank(c.Effects[0].Severity) < rank(c.Root.Severity) {
		return &c.Effects[0]
	}
	return &c.Root
}

// Causes groups the problems of a status by their causes, the worst first. Each problem is in exactly one.
func Causes(st *api.Status, problems []api.Problem) []Cause {
	parent, firstLike := map[int]int{}, map[string]int{}
	root := func(i int) int {
		for next, ok := parent[i]; ok; next, ok = parent[i] {
			i = next
		}
		return i
	}
	for i := range problems {
		p := &problems[i]
		for k := range problems {
			if explains(st, &problems[k], p) && root(k) != i {
				parent[i] = k
				break
			}
		}
		_, explained := parent[i]
		kind := likeness(st, p)
		if k, seen := firstLike[kind]; !seen && kind != "" {
			firstLike[kind] = i
		} else if seen && !explained && root(k) != i {
			parent[i] = k
		}
	}
	effects := map[int][]api.Problem{}
	for i, p := range problems {
		if r := root(i); r != i {
			effects[r] = append(effects[r], p)
		}
	}
	var out []Cause
	for i, p := range problems {
		if root(i) == i {
			worstFirst(effects[i])
			out = append(out, Cause{Root: p, Effects: effects[i]})
		}
	}
	slices.SortStableFunc(out, func(a, b Cause) int { return cmp.Compare(rank(a.Worst().Severity), rank(b.Worst().Severity)) })
	return out
}

// explains reports whether one problem follows from another.
func explains(st *api.Status, root, effect *api.Problem) bool {
	switch root.Code {
	case cause.NodeDown.Code, cause.WitnessDown.Code:
		return followsFromNode(st, root.Object, effect)
	case cause.StopUnconfirmed.Code, cause.DiskStalled.Code:
		return holdsUp(st, root, effect.Group) &&
			(effect.Code == cause.GroupNowhere.Code || effect.Code == cause.GroupUnknown.Code && effect.Node == root.Node)
	case DeadmanGone:
		return effect.Code == cause.StartBlocked.Code && effect.Node == root.Node
	case cause.SiteDown.Code:
		return followsFromSite(st, root.Object, effect)
	case cause.NodeQuarantined.Code, cause.NodeStopped.Code:
		return lacks(st, effect, aNode, root.Object)
	case cause.AddressConflict.Code:
		return effect.Code == cause.ServiceUnreachable.Code && effect.Group == root.Group
	case cause.NetworkDown.Code:
		if n := st.Node(effect.Object); effect.Code == cause.NodeDown.Code { // a node without a link sees all others so
			return n != nil && n.State == api.NodeIsolated && root.Node == st.Cluster.LocalNode && hasNoLink(st.Node(root.Node))
		}
		return lacks(st, effect, aNetwork, root.Object)
	case cause.NotReady.Code:
		return slices.Contains(afterNotReady, effect.Code) && effect.Group == root.Group && sharesCause(effect.Why, root.Why)
	case cause.ConditionFailed.Code, cause.ConditionUnmet.Code, cause.ConditionUnknown.Code:
		return lacks(st, effect, aCondition, root.Object)
	case cause.ReplicationRefused.Code:
		g := st.Group(root.Group)
		return effect.Code == cause.NoReadyStandby.Code && effect.Object == root.Group && g != nil && len(running(st, g.Nodes)) == len(g.Nodes)
	case cause.StandbyFailed.Code, cause.CopyKept.Code:
		return effect.Code == cause.NoReadyStandby.Code && effect.Object == root.Object
	case cause.GroupError.Code, cause.GroupUnknown.Code, cause.GroupRecovering.Code, cause.GroupNowhere.Code: // a child waits for its parent
		return effect.Code == cause.GroupNowhere.Code && effect.Object != root.Object && lacks(st, effect, aGroup, root.Object)
	}
	return false
}

// afterNotReady has the problems of a group that may quote what a node lacks for it.
var afterNotReady = []string{cause.GroupError.Code, cause.GroupRecovering.Code, cause.GroupNowhere.Code, cause.NoTakeover.Code}

func followsFromNode(st *api.Status, node string, p *api.Problem) bool {
	switch n, r := st.Node(node), st.Cluster.Repository; p.Code {
	case cause.GroupUnknown.Code:
		return p.Node == node
	case cause.GroupNotRunning.Code:
		g := st.Group(p.Object)
		return g != nil && g.On(node) != nil && g.On(node).Observed != ""
	case cause.ClusterStopped.Code:
		return p.Severity == api.SeverityError && n != nil && !n.Witness
	case cause.NoLeader.Code:
		return n != nil && n.Voter
	case cause.QuorumRisk.Code: // the vote of the repository volume is missing too, until it has another host
		return n != nil && (n.Voter || n.LeftOut) && (st.Cluster.Quorum.Risk == "" || r != nil && r.Voter && !r.Alive)
	}
	return lacks(st, p, aNode, node)
}

// lacks reports whether a problem is that an object leaves a group without a node, now or after the next failure. A
// start that has failed is a cause of its own, and so is a required condition that passes nowhere.
func lacks(st *api.Status, p *api.Problem, class, name string) bool {
	listed := func(group string) bool {
		g := st.Group(group)
		return g != nil && class == aNode && name != p.Node && slices.Contains(g.Nodes, name)
	}
	groups := GroupsOf(st, p)
	if len(groups) == 0 || st.Group(groups[0]) == nil {
		return false
	}
	switch g := st.Group(groups[0]); p.Code {
	case cause.NoReadyStandby.Code:
		return len(g.Copies.Where(api.CopyCurrent)) > 0 && listed(g.Name)
	case cause.GroupsTogether.Code:
		return listed(g.Name) || slices.ContainsFunc(g.ApartFrom, listed)
	case cause.GroupRecovering.Code:
		return g.Recovery != nil && !g.Recovery.Again && hinders(g, class, name)
	case cause.GroupNowhere.Code:
		if LacksData(st, g) != nil {
			return !g.Copies.LacksSource() && listed(g.Name)
		}
		bar, _ := Bars(st, g)
		if bar != nil {
			return class == aGroup && bar.Kind == api.ConditionGroup && slices.Contains(bar.Checks, name)
		}
		return hinders(g, class, name)
	case cause.NoTakeover.Code:
		return hinders(g, class, name)
	}
	return false
}

// hinders reports whether an object is among the obstacles of a group.
func hinders(g *api.Group, class, name string) bool {
	return slices.Contains(g.Obstacles, api.Obstacle{Class: class, Name: name})
}

// likeness is the same for the problems that say the same about different groups, or about one network on different
// nodes. It is empty for a problem that is like no other.
func likeness(st *api.Status, p *api.Problem) string {
	kind, g := p.Code+" "+string(p.Severity)+" ", st.Group(p.Group)
	switch {
	case p.Code == cause.NetworkDown.Code:
		return p.Code + " " + p.Object
	case p.Group == "":
		return ""
	case p.Code == cause.NotReady.Code && p.Why != "": // a holder and a standby say it in other words
		return kind + pattern(st, g, p.Why)
	case p.Why != "":
		return kind + pattern(st, g, p.What+"\n"+p.Why)
	case p.Command != "":
		return kind + p.Node + " " + pattern(st, g, p.What+"\n"+p.Command)
	}
	return ""
}

// GroupsOf lists the groups that a problem affects.
func GroupsOf(st *api.Status, p *api.Problem) []string {
	if p.Group != "" {
		return []string{p.Group}
	}
	if c := st.Condition(p.Object); c != nil && p.Class == aCondition {
		return c.Groups
	}
	var out []string
	for i := range st.Groups {
		g := &st.Groups[i]
		if t := g.NoTakeover; p.Code == cause.NoTakeover.Code && t != nil && !t.ByDesign && !g.Suspended && t.Why == p.Why && t.Node == p.IfFails {
			out = append(out, g.Name)
		}
	}
	return out
}
