package concern

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/objection"
)

// A Step stops a group on one node, starts it on another, or does both.
type Step struct {
	Group    string
	From, To string // either may be empty
	ForMove  bool   // the group stops so that another can move, as a child does
}

// Gives reports whether a move depends on the release of the group.
func (s Step) Gives() bool { return s.From != "" && (s.To != "" || s.ForMove) }

// An Objection is a finding that speaks against a step.
type Objection struct {
	Step
	Finding *Raised
	Effect  objection.Effect
}

// Sort returns what kind of statement it is.
func (c Concern) Sort() objection.Sort { return objection.SortOf(c.Code, c.Blocks) }

func (r *Raised) speaksAgainst(s Step) bool {
	if r.Group != s.Group && r.Group != "" {
		return false
	}
	switch r.Sort() {
	case objection.Fact:
		return s.To != "" && r.Node == s.To
	case objection.Advice:
		return r.Group != "" && s.To != "" && (r.Node == s.To || s.From != "" && objection.AgainstAnyNode(r.Code))
	case objection.Loss:
		return r.Group != "" && s.From != "" && r.Node == s.From
	case objection.Anchor:
		return r.Group != "" && s.From != "" && s.To != "" && r.Node == s.From
	case objection.Held:
		return r.Group != "" && s.Gives() && r.Node == s.From
	}
	return false
}

// Against returns the findings that have an effect on steps with this motive. Those that refuse come first.
func (b Board) Against(m objection.Motive, steps ...Step) (list []Objection) {
	for i := range b {
		r := &b[i]
		for _, s := range steps {
			if !r.speaksAgainst(s) {
				continue
			}
			known := slices.ContainsFunc(list, func(o Objection) bool { return o.Finding.Node == r.Node && o.Finding.Is(r.Concern) })
			if e := objection.Of(m, r.Sort()); e != objection.None && !known {
				list = append(list, Objection{s, r, e})
			}
		}
	}
	slices.SortStableFunc(list, func(x, y Objection) int { return cmp.Compare(y.Effect, x.Effect) })
	return list
}

// Advice returns the board without the facts, which the planner weighs with all else that it knows of a node.
func (b Board) Advice() (out Board) {
	for i := range b {
		if s := b[i].Sort(); s == objection.Advice || s == objection.Loss || s == objection.Anchor || s == objection.Held {
			out = append(out, b[i])
		}
	}
	return out
}

// Unfit is like Unready, for explanations. It also names every other node while clients could not follow a group there.
func (b Board) Unfit() func(group, node string) string {
	unready := b.Unready()
	return func(group, node string) string { return cmp.Or(unready(group, node), b.LeavesClients(group, node)) }
}

// LeavesClients says why clients might not follow a group to a node, or returns "". That is a guess, so no recovery reads it.
func (b Board) LeavesClients(group, node string) string {
	at := slices.IndexFunc(b, func(r Raised) bool { return r.Group == group && r.Node != node && r.Sort() == objection.Anchor })
	if at < 0 {
		return ""
	}
	return "its address may not follow it to " + node + ", because the agent fails on " + b[at].Node
}

// Unready returns a function that says why a node could not take a group over, or returns "" if no fact speaks against
// it. A concern without a group holds for all groups on its node.
func (b Board) Unready() func(group, node string) string {
	type place struct{ group, node string }
	why := map[place]string{}
	for _, r := range slices.Backward(b) { // the worst comes first, and wins
		if node := cmp.Or(r.Node, r.Object); r.Sort() == objection.Fact { // the leader reports for a node that cannot
			why[place{r.Group, node}] = node + " is not ready: " + r.Sentence()
		}
	}
	return func(group, node string) string { return cmp.Or(why[place{"", node}], why[place{group, node}]) }
}
