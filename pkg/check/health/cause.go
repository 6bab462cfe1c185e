package health

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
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
	if effect.Code == problem.ParentDown.Code {
		return root.Severity == api.SeverityError && isParent(st, root.Group, effect.Group)
	}
	switch root.Code {
	case problem.NodeDown.Code, problem.WitnessDown.Code:
		return followsFromNode(st, root.Object, effect)
	case problem.StopUnconfirmed.Code, problem.DiskStalled.Code:
		return holdsUp(st, root, effect.Group) &&
			(effect.Code == problem.GroupNowhere.Code || effect.Code == problem.GroupUnknown.Code && effect.Node == root.Node)
	case DeadmanGone:
		return effect.Code == problem.StartBlocked.Code && effect.Node == root.Node
	case problem.SiteDown.Code:
		return followsFromSite(st, root.Object, effect)
	case problem.NodeQuarantined.Code, problem.NodeStopped.Code:
		return lacks(st, effect, aNode, root.Object)
	case problem.AddressConflict.Code:
		return effect.Code == problem.ServiceUnreachable.Code && effect.Group == root.Group
	case problem.NetworkDown.Code:
		if n := st.Node(effect.Object); effect.Code == problem.NodeDown.Code { // a node without a link sees all others so
			return n != nil && n.State == api.NodeIsolated && root.Node == st.Cluster.LocalNode && hasNoLink(st.Node(root.Node))
		}
		return lacks(st, effect, aNetwork, root.Object)
	case problem.NotReady.Code:
		return slices.Contains(afterNotReady, effect.Code) && effect.Group == root.Group && sharesCause(effect.Why, root.Why)
	case problem.ConditionFailed.Code, problem.ConditionUnmet.Code, problem.ConditionUnknown.Code:
		return lacks(st, effect, aCondition, root.Object)
	case problem.ReplicationRefused.Code:
		g := st.Group(root.Group)
		return effect.Code == problem.NoReadyStandby.Code && effect.Object == root.Group && g != nil && len(running(st, g.Nodes)) == len(g.Nodes)
	case problem.StandbyFailed.Code, problem.CopyKept.Code:
		return effect.Code == problem.NoReadyStandby.Code && effect.Object == root.Object
	case problem.GroupError.Code, problem.GroupUnknown.Code, problem.GroupRecovering.Code, problem.GroupNowhere.Code: // a child waits for its parent
		return effect.Code == problem.GroupNowhere.Code && effect.Object != root.Object && lacks(st, effect, aGroup, root.Object)
	}
	return false
}

func isParent(st *api.Status, parent, child string) bool {
	return slices.ContainsFunc(st.Dependencies, func(d api.Dependency) bool {
		return d.Kind == api.DependsOnParent && slices.Equal(d.Groups, []string{parent, child})
	})
}

// afterNotReady has the problems of a group that may quote what a node lacks for it.
var afterNotReady = []string{problem.GroupError.Code, problem.GroupRecovering.Code, problem.GroupNowhere.Code, problem.NoTakeover.Code}

func followsFromNode(st *api.Status, node string, p *api.Problem) bool {
	switch n, r := st.Node(node), st.Cluster.Repository; p.Code {
	case problem.GroupUnknown.Code:
		return p.Node == node
	case problem.GroupNotRunning.Code:
		g := st.Group(p.Object)
		return g != nil && g.On(node) != nil && g.On(node).Observed != ""
	case problem.ClusterStopped.Code:
		return p.Severity == api.SeverityError && n != nil && !n.Witness
	case problem.NoLeader.Code:
		return n != nil && n.Voter
	case problem.QuorumRisk.Code: // the vote of the repository volume is missing too, until it has another host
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
	case problem.NoReadyStandby.Code:
		return len(g.Copies.Where(api.CopyCurrent)) > 0 && listed(g.Name)
	case problem.GroupsTogether.Code:
		return listed(g.Name) || slices.ContainsFunc(g.ApartFrom, listed)
	case problem.GroupRecovering.Code:
		return g.Recovery != nil && !g.Recovery.Again && hinders(g, class, name)
	case problem.GroupNowhere.Code:
		if LacksData(st, g) != nil {
			return !g.Copies.LacksSource() && listed(g.Name)
		}
		bar, _ := Bars(st, g)
		if bar != nil {
			return class == aGroup && bar.Kind == api.ConditionGroup && slices.Contains(bar.Checks, name)
		}
		return hinders(g, class, name)
	case problem.NoTakeover.Code:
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
	case p.Code == problem.NetworkDown.Code:
		return p.Code + " " + p.Object
	case p.Group == "":
		return ""
	case p.Code == problem.NotReady.Code && p.Why != "": // a holder and a standby say it in other words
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
		if t := g.NoTakeover; p.Code == problem.NoTakeover.Code && t != nil && !t.ByDesign && !g.Suspended && t.Why == p.Why && t.Node == p.IfFails {
			out = append(out, g.Name)
		}
	}
	return out
}
