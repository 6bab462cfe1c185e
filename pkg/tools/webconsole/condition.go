package webconsole

import (
	"cmp"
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
