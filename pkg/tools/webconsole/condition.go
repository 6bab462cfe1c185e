package webconsole

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// conditionsOf lists each condition of a group on each of its nodes.
func (o *one) conditionsOf(g *api.Group) []row {
	var rows []row
	for _, name := range g.Conditions {
		for _, node := range g.Nodes {
			if c := o.status.Condition(name); c != nil && c.On(node) != nil {
				rows = append(rows, o.conditionRow(c, c.On(node), " on "+node))
			}
		}
	}
	return rows
}

// conditionsOn lists the conditions that a node checks.
func (o *one) conditionsOn(node string) []row {
	var rows []row
	for i := range o.status.Conditions {
		if c := &o.status.Conditions[i]; c.On(node) != nil {
			rows = append(rows, o.conditionRow(c, c.On(node), " here"))
		}
	}
	return rows
}

func (o *one) conditionRow(c *api.Condition, r *api.ConditionResult, where string) row {
	f := row{Sign: unknown, Name: c.Name, State: "not known" + where, Note: c.Kind + " " + strings.Join(c.Checks, ", ")}
	switch r.State {
	case api.ConditionPasses:
		f.Sign, f.State = well, "passes"+where
	case api.ConditionFails:
		f.Sign, f.State = warning, "fails"+where
		if health.Selects(c) {
			f.Sign = off
		}
	}
	if r.Since != nil && r.State != api.ConditionPasses {
		f.State += " since " + o.since(r.Since)
	}
	f.Note = cmp.Or(r.Reason, f.Note)
	if c.Required {
		f.Note += "; the condition is required"
	}
	return o.aged(f)
}

// barredMoves says, by node, what keeps a running group from moving there. unable has the planner's reasons.
func (o *one) barredMoves(g *api.Group, unable map[string]string) map[string]string {
	on, out := g.OnlineOn(), map[string]string{}
	if len(on) != 1 || o.old {
		return nil
	}
	dependants := o.status.StoppedWith(g.Name)
	untouchable := slices.IndexFunc(dependants, func(name string) bool {
		d := o.status.Group(name)
		return d != nil && slices.ContainsFunc(d.Instances, func(i api.Instance) bool {
			return i.State == api.GroupUnmanaged || d.Suspended && i.State == api.GroupOnline
		})
	})
	for _, node := range g.Nodes {
		switch c := o.barsMove(g, on[0], node); {
		case node == on[0]:
		case untouchable >= 0:
			out[node] = "It cannot move, because " + dependants[untouchable] + " would have to stop, and is suspended or unmanaged."
		case c != nil:
			out[node] = "It cannot move to " + node + ", because condition " + c.Failure(node) + "."
		case lacksCopy(g, node):
			out[node] = "It cannot move to " + node + ": " + o.local(health.CopyIs(o.status, g, node)) + "."
		case unable[node] != "" && len(o.status.Failing(g, node)) == 0: // a condition that the holder fails too bars no move
			out[node] = "It cannot move to " + node + ": " + unable[node] + "."
		}
	}
	return out
}

// barsMove returns a condition that makes a node worse for a group than its holder, or nil.
func (o *one) barsMove(g *api.Group, holder, to string) *api.Condition {
	for _, c := range o.status.Failing(g, to) {
		if !slices.Contains(o.status.Failing(g, holder), c) {
			return c
		}
	}
	return nil
}
