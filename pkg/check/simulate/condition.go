package simulate

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// conditionVerb reads: condition-fails CONDITION NODE... | condition-passes CONDITION NODE....
func conditionVerb(passing bool) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if !p.count(args, 2, len(args), "VERB CONDITION NODE...") || !p.condition(args[0]) {
			return nil
		}
		name, nodes := args[0], args[1:]
		for _, n := range nodes {
			if !p.node(n) {
				return nil
			}
			if !watches(p.def, n, name) {
				return p.fail("%s does not check condition %s, because no group that can run there has it", n, name)
			}
		}
		return func(w *world) {
			w.step.holdsOff = true
			for _, n := range nodes {
				w.setCondition(name, n, passing)
			}
		}
	}
}

// condition accepts the name of a condition that the nodes check.
func (p *parser) condition(name string) bool {
	c := p.def.Condition(name)
	switch {
	case c == nil:
		var names []string
		for i := range p.def.Conditions {
			names = append(names, p.def.Conditions[i].Name)
		}
		p.fail("no condition %q is defined%s; the conditions are %s", clip(name), cluster.DidYouMean(name, names), phrase.ListOr(names, "none"))
	case !c.Reported():
		p.fail("condition %s follows the state of group %[2]s; use fail %[2]s NODE, offline %[2]s NODE or online %[2]s NODE", name, c.Group)
	}
	return p.err == nil
}

// watches reports whether the node is in the list of a group that has the condition.
func watches(d *cluster.Definition, node, condition string) bool {
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Rank(node) >= 0 && slices.Contains(g.Conditions, condition) {
			return true
		}
	}
	return false
}

// setCondition changes what the checks on a machine find. That outlasts a boot, as a broken router does.
func (w *world) setCondition(name, node string, passing bool) {
	w.machines[node].failing[name] = !passing
	w.reportCondition(name, node)
}

// reportConditions commits the first look of a machine that has booted.
func (w *world) reportConditions(node string) {
	for i := range w.def.Conditions {
		if c := &w.def.Conditions[i]; c.Reported() && watches(w.def, node, c.Name) {
			w.reportCondition(c.Name, node)
		}
	}
}

// resumeConditions commits the first look at detached conditions, which the log forgets when cluster services start.
func (w *world) resumeConditions() {
	for i := range w.def.Conditions {
		for _, node := range w.def.Nodes {
			if c := &w.def.Conditions[i]; c.Detached && w.s.Nodes[node.Name].Alive() && watches(w.def, node.Name, c.Name) {
				w.reportCondition(c.Name, node.Name)
			}
		}
	}
}

// reportCondition commits what the machine finds, unless the log has that already.
func (w *world) reportCondition(name, node string) {
	m, n := w.machines[node], w.s.Nodes[node]
	c := &state.ConditionState{Node: node, Incarnation: n.Incarnation, Condition: name, Passing: !m.failing[name]}
	if last, known := n.Conditions[name]; !m.alive || m.silent || known && last.Passing == c.Passing {
		return
	}
	if !c.Passing {
		c.Sentence = "simulated"
	}
	w.must(state.Command{ConditionState: c})
}
