package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// lostDecisions names the decisions that a restored snapshot has cost, until an operator has taken note of them.
func lostDecisions(view *state.State) (out []concern.Raised) {
	for _, node := range view.NodeNames() {
		lost := view.Node(node).Forgotten
		if lost == nil {
			continue
		}
		var list []string
		if lost.More > 0 {
			list = append(list, fmt.Sprintf("%d older ones", lost.More))
		}
		for _, e := range lost.Newest {
			list = append(list, e.Sentence)
		}
		snapshot := ""
		if lost.Snapshot != "" {
			snapshot = "To see the lost definition, run clmgr compare snapshot " + lost.Snapshot + " on " + node + ". "
		}
		c := problem.DecisionsLost.About(node).Because(strings.Join(slices.Compact(list), "; ")).With("snapshot", snapshot)
		out = append(out, concern.Raised{Concern: concern.Of(c), Source: "recovery", Since: lost.Found})
	}
	return out
}
