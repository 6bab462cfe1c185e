package state

import "github.com/holdfast-ha/holdfast/pkg/core/state/concern"

// Events of concerns.
const (
	EventProblemFound  = "problem_found"
	EventProblemSolved = "problem_solved"
)

// maxConcernEvents keeps one report about many groups from flooding the history.
const maxConcernEvents = 8

// applyConcerns changes only State.Concerns and the history, so it cannot affect who holds a group.
func applyConcerns(t *tx, r *concern.Report) {
	if n := t.s.Nodes[r.Node]; n == nil || n.Incarnation != r.Incarnation {
		t.refuse("the report is not from the current boot of node %s", r.Node)
		return
	}
	node := r.Node
	if r.Cluster {
		node = ""
	}
	next, found, solved := t.s.Concerns.Replace(node, bounded(r.Source), concern.Tidy(r.List), t.at())
	t.s.Concerns = next
	tell := func(event, prefix string, list []concern.Concern) {
		for _, c := range list[:min(len(list), maxConcernEvents)] {
			if !c.Quiet {
				t.event(event, node, c.Group, "%s%s", prefix, c.Sentence())
			}
		}
	}
	tell(EventProblemSolved, "no longer true: ", solved)
	tell(EventProblemFound, "", found)
}
