package verdict

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Cause is a problem together with the problems that follow from it, such as a node that is down with its groups
// and its missing vote.
type Cause struct {
	Root    api.Problem
	Effects []api.Problem // the worst first
}

// Worst returns the most severe of the problems, or the root if none is worse.
func (c *Cause) Worst() *api.Problem {
	if len(c.Effects) > 0 && rank(c.Effects[0].Severity) < rank(c.Root.Severity) {
		return &c.Effects[0]
	}
	return &c.Root
}

// Causes groups the problems of a status by their causes, the worst first. Each problem is in exactly one.
func Causes(st *api.Status, problems []api.Problem) []Cause {
	parent := map[int]int{}
	root := func(i int) int {
		for next, ok := parent[i]; ok; next, ok = parent[i] {
			i = next
		}
		return i
	}
	for i := range problems {
		p := &problems[i]
		for k := range problems {
			if explains(st, &problems[k], p) && root(k) != i {
				parent[i] = k
				break
			}
		}
		if _, explained := parent[i]; !explained {
			k := slices.IndexFunc(problems[:i], func(earlier api.Problem) bool { return alike(&earlier, p) })
			if k >= 0 && root(k) != i {
				parent[i] = k
			}
		}
	}
	effects := map[int][]api.Problem{}
	for i, p := range problems {
		if r := root(i); r != i {
			effects[r] = append(effects[r], p)
		}
	}
	var out []Cause
	for i, p := range problems {
		if root(i) == i {
			worstFirst(effects[i])
			out = append(out, Cause{Root: p, Effects: effects[i]})
		}
	}
	slices.SortStableFunc(out, func(a, b Cause) int { return cmp.Compare(rank(a.Worst().Severity), rank(b.Worst().Severity)) })
	return out
}

// explains reports whether one problem follows from another.
func explains(st *api.Status, cause, effect *api.Problem) bool {
	switch cause.Code {
	case "node_down", "witness_down":
		return followsFromNode(st, cause.Object, effect)
	case "node_quarantined", "node_stopped", "network_down", "condition_failed", "condition_unmet", "condition_unknown":
		return lacksNode(st, effect) && mentions(effect.Why, cause.Object)
	case "standby_failed", "copy_kept":
		return effect.Code == "one_copy" && effect.Object == cause.Object
	case "group_error", "group_unknown", "group_recovering", "group_nowhere": // a child waits for its parent
		return effect.Code == "group_nowhere" && effect.Object != cause.Object && mentions(effect.Why, cause.Object)
	}
	return false
}

func followsFromNode(st *api.Status, node string, p *api.Problem) bool {
	switch n, r := st.Node(node), st.Cluster.Repository; p.Code {
	case "group_unknown":
		return p.Node == node
	case "cluster_stopped":
		return mentions(p.What, node)
	case "no_leader":
		return n != nil && n.Voter
	case "quorum_risk": // the vote of the repository volume is missing too, until it has another host
		return n != nil && n.Voter && (st.Cluster.Quorum.Risk == "" || r != nil && r.Voter && !r.Alive)
	}
	return lacksNode(st, p) && mentions(p.Why, node)
}

// lacksNode reports whether a problem is that a group has no node to run on, now or after the next failure. A start
// that has failed is a cause of its own.
func lacksNode(st *api.Status, p *api.Problem) bool {
	if g := st.Group(p.Group); p.Code == "group_recovering" {
		return g != nil && g.Recovery != nil && !g.Recovery.Again
	}
	return p.Code == "group_nowhere" || p.Code == "no_takeover" || p.Code == "groups_together" || p.Code == "one_copy"
}

// alike reports whether two problems say the same about different objects, or about one network on different nodes.
func alike(a, b *api.Problem) bool {
	if a.Code != b.Code || a.Severity != b.Severity {
		return false
	}
	if a.Code == "network_down" {
		return a.Object == b.Object
	}
	sameRemedy := a.Command != "" && a.Command == b.Command
	return a.Group != "" && b.Group != "" && a.Group != b.Group && a.Node == b.Node && (a.Why != "" && a.Why == b.Why || sameRemedy)
}

// mentions reports whether a name is a word of a sentence.
func mentions(sentence, name string) bool {
	separates := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.", r)
	}
	for word := range strings.FieldsFuncSeq(sentence, separates) {
		if strings.TrimSuffix(word, ".") == name {
			return true
		}
	}
	return false
}

// GroupsOf lists the groups that a problem affects.
func GroupsOf(st *api.Status, p *api.Problem) []string {
	if p.Group != "" {
		return []string{p.Group}
	}
	if c := st.Condition(p.Object); c != nil && p.Class == aCondition {
		return c.Groups
	}
	var out []string
	for i := range st.Groups {
		g := &st.Groups[i]
		if t := g.NoTakeover; p.Code == "no_takeover" && t != nil && !t.ByDesign && !g.Suspended && t.Why == p.Why && mentions(p.What, t.Node) {
			out = append(out, g.Name)
		}
	}
	return out
}
