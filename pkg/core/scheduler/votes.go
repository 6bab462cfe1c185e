package scheduler

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// This file predicts whether a failure would cost the majority.

// A VoteCount is a count of the cluster's votes. The planner does not need it, because it plans for a leader, which has a
// majority. Predicting the effect of a failure does, because the failure may cost the majority, and then nothing is
// decided and nothing moves.
type VoteCount struct {
	Have   bool     // a working majority is known to exist
	Total  int      // servers that vote
	Alive  int      // voters that answer
	Nodes  []string // the nodes among those; the rest are repository volumes
	Bridge string   // the node without which the other votes are of no use to each other, if there is one
	Remedy string   // what is missing and how to fix it; empty if nothing is known
	// Stalled says why a responding majority still cannot decide. It is empty if the majority can.
	Stalled string
	// Deaf says why the counting node hears of none of the majority's decisions. It is empty if it does.
	Deaf string
}

// Needed returns how many voters must answer.
func (v *VoteCount) Needed() int { return v.Total/2 + 1 }

// Without describes the votes left after losing the nodes, or returns "" if they are enough to decide.
func (v *VoteCount) Without(nodes ...string) string {
	if v == nil || v.Total == 0 {
		return ""
	}
	left := v.Alive
	for i, n := range nodes {
		if slices.Contains(v.Nodes, n) && !slices.Contains(nodes[:i], n) {
			left--
		}
	}
	if left >= v.Needed() && v.Bridge != "" && slices.Contains(nodes, v.Bridge) {
		return "the other votes count together only through " + v.Bridge
	}
	if left >= v.Needed() {
		return ""
	}
	return fmt.Sprintf("only %d of %d votes would be left, but %d %s needed", max(left, 0), v.Total, v.Needed(), phrase.Plural(v.Needed(), "is", "are"))
}
