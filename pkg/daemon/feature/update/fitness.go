package update

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// unfit names a condition that does not pass on the node, of a group that the node may have to take. An unknown one
// counts too: after a reboot the node has not reported yet.
func unfit(view *state.State, node string) string {
	if view.Definition == nil {
		return ""
	}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if st := view.Group(g.Name); st == nil || st.Offline || st.Suspended || !g.Has(node) {
			continue
		}
		for _, name := range g.Conditions {
			what := "condition " + name + " of group " + g.Name
			switch r, known := view.ConditionOn(view.Definition.Condition(name), node); {
			case !known:
				return what + " has not been checked on node " + node + " yet"
			case !r.Passing:
				return what + " fails on node " + node + phrase.Colon(r.Sentence)
			}
		}
	}
	return ""
}

// absentWitness names a witness that does not answer. Without its vote, a node that reboots may cost the majority.
func absentWitness(view *state.State) string {
	for _, node := range view.NodeNames() {
		if view.Definition.IsWitness(node) && !view.Node(node).Alive() {
			return "the witness " + node + " does not answer"
		}
	}
	return ""
}

// byHand reminds the operator of the witnesses, on which no program runs.
func byHand(d *cluster.Definition) (warnings []string) {
	for i := range d.Nodes {
		if n := &d.Nodes[i]; n.Witness {
			warnings = append(warnings, "the witness "+n.Name+" runs no programs, so update it by hand when the update has ended")
		}
	}
	return warnings
}
