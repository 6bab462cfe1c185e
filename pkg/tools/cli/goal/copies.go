package goal

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// LossGoal is reached when the copy on a node is current and, if the group should and can run there, when it does.
func LossGoal(group, node string) Goal {
	return Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			g := st.Group(group)
			switch {
			case g == nil:
				return []string{GroupIs(st, group, "")}
			case !slices.Contains(g.Copies.Where(api.CopyCurrent), node):
				return []string{"waiting for the copy on " + node + " to count as current"}
			case g.Wanted == api.GroupOffline || g.Suspended || !works(st, node):
				return nil
			}
			return notOnline(st, g, node)
		},
		Done: func(st *api.Status) string {
			g, text := st.Group(group), "the copy on "+node+" is the current one now; "
			if len(g.OnlineOn()) > 0 {
				return text + isOnline(st, g)
			}
			if n := st.Node(node); n != nil && n.State == api.NodeOffline {
				return text + group + " starts when cluster services do: clmgr online node " + node
			}
			return text + GroupIs(st, group, "")
		},
	}
}

// SourceGoal is like OnlineGoal, and says so if the request has named the first source of a group's data.
func SourceGoal(before *api.Status, groups []string, node string) Goal {
	g := OnlineGoal(groups, node)
	online := g.Done
	g.Done = func(st *api.Status) string {
		text := ""
		for _, name := range Sources(before, groups, node) {
			text += "the data on " + node + " is the source of " + name + "; "
		}
		return text + online(st)
	}
	return g
}

// Sources lists the groups whose first source is named by bringing them online on the node.
func Sources(st *api.Status, groups []string, node string) []string {
	return slices.DeleteFunc(slices.Clone(groups), func(name string) bool {
		c := st.Group(name).Copies
		return c.On(node) == nil || !c.New || c.Class == health.Mirror
	})
}

// DiscardGoal is reached when the copy on a node may be overwritten. The copying itself may take hours.
func DiscardGoal(group, node string) Goal {
	return Goal{
		Missing: func(st *api.Status) []string {
			if g := st.Group(group); g != nil && slices.Contains(g.Copies.Where(api.CopyKept), node) {
				return []string{"waiting for the copy on " + node + " to be given up"}
			}
			return nil
		},
		Done: func(*api.Status) string {
			return "the copy on " + node + " is no longer kept. It is overwritten while " + group + " is online; to follow that: clmgr explain " + group
		},
	}
}

// lacksData says why no node has the data to start a group, and what to do. It returns "" if one has.
func lacksData(st *api.Status, g *api.Group) string {
	p := health.LacksData(st, g)
	if p == nil {
		return ""
	}
	return p.What + ". " + health.Next(p)
}

// standbyFailure says why the standby on a node, or on each node with a current copy, cannot be promoted.
func standbyFailure(g *api.Group, node string) string {
	why := ""
	for _, n := range g.Copies.Where(api.CopyCurrent) {
		switch c := g.Copies.On(n); {
		case node != "" && n != node:
		case c.Standby != api.StandbyFailed:
			return ""
		default:
			why = "its standby has failed on " + n + InBrackets(c.Detail)
		}
	}
	return why
}

// withoutStandby returns a clause for a running group of whose data only one node has a current copy, or "".
func withoutStandby(g *api.Group) string {
	if current := g.Copies.Where(api.CopyCurrent); len(current) == 1 && len(g.Nodes) > 1 {
		return ", and so far only " + current[0] + " has a current copy"
	}
	return ""
}

// NewLacks describes the groups that now lack the data to start, and did not before. before may be nil.
func NewLacks(before, st *api.Status) []string {
	var out []string
	for i := range st.Groups {
		g := &st.Groups[i]
		if before != nil && before.Group(g.Name) != nil && lacksData(before, before.Group(g.Name)) != "" {
			continue
		}
		if why := lacksData(st, g); why != "" {
			out = append(out, console.Printable(g.Name+" stays offline, because "+why))
		}
	}
	return out
}
