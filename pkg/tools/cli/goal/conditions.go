package goal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// FirstChecks lists the conditions whose first result is about to arrive.
func FirstChecks(st *api.Status) []string {
	var out []string
	for i := range st.Conditions {
		var nodes []string
		for _, r := range st.Conditions[i].Nodes {
			if r.Awaited {
				nodes = append(nodes, r.Node)
			}
		}
		if len(nodes) > 0 {
			out = append(out, "waiting for the first check of condition "+st.Conditions[i].Name+" on "+console.Join(nodes))
		}
	}
	return firstFew(out)
}

// NewFailures describes the conditions that fail for a group on a node, and did not before. before may be nil.
func NewFailures(before, st *api.Status) []string {
	var out []string
	for i := range st.Conditions {
		c := &st.Conditions[i]
		failing := c.Where(api.ConditionFails)
		if len(failing) == 0 || health.Selects(c) || before != nil && failedBefore(before.Condition(c.Name), c) {
			continue
		}
		text := "condition " + c.Name + failures(c, failing)
		if len(failing) == len(c.Nodes) {
			text = "condition " + c.Name + " passes on no node: it" + failures(c, failing)
		}
		for _, name := range c.Groups {
			if g := st.Group(name); g != nil {
				if bar, _ := health.Bars(st, g); bar == c {
					text += ". " + name + " stays offline until it passes"
				}
			}
		}
		out = append(out, console.Printable(text))
	}
	return firstFew(out)
}

// firstFew shortens a list of sentences about conditions, of which a group may have hundreds.
func firstFew(list []string) []string {
	const named = 3
	if len(list) <= named+1 {
		return list
	}
	return append(list[:named:named], fmt.Sprintf("and %d more conditions", len(list)-named))
}

func failedBefore(old, c *api.Condition) bool {
	within := func(part, whole []string) bool {
		return !slices.ContainsFunc(part, func(s string) bool { return !slices.Contains(whole, s) })
	}
	return old != nil && old.Required == c.Required && slices.Equal(old.Checks, c.Checks) && within(c.Groups, old.Groups) &&
		within(c.Where(api.ConditionFails), old.Where(api.ConditionFails))
}

// failures describes where a condition fails and why: " fails on node1 (...) and on node2 (...)".
func failures(c *api.Condition, nodes []string) string {
	var parts []string
	for _, node := range nodes {
		parts = append(parts, node+InBrackets(c.On(node).Reason))
	}
	return " fails on " + strings.Join(parts, " and on ")
}

// barred says which condition keeps a group from a node, or from all nodes if none is named. It returns "" if none does.
func barred(st *api.Status, g *api.Group, node string) string {
	if c, nodes := health.Bars(st, g); c != nil {
		return "its required condition " + c.Name + failures(c, nodes)
	}
	if failing := st.Failing(g, node); len(failing) > 0 {
		return "its condition " + failing[0].Failure(node)
	}
	return ""
}

// isOnline says where a group runs. ONLINE alone would promise too much where a condition fails.
func isOnline(st *api.Status, g *api.Group) string {
	on := g.OnlineOn()
	text := g.Name + " is ONLINE on " + console.Join(on)
	for _, node := range on {
		if failing := st.Failing(g, node); len(failing) > 0 {
			return text + ", but its condition " + failing[0].Failure(node)
		}
	}
	return text + withoutStandby(g)
}
