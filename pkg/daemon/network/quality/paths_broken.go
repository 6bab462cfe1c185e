package quality

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// BrokenPaths holds the reports of broken paths between living members.
type BrokenPaths []concern.Raised

// SeparatePaths takes the reports of broken paths out of a cluster's concerns. It drops those that a silent member or
// one member's own link explains, and leaves one for a link between two sites.
func SeparatePaths(view *state.State, all []concern.Raised) (broken BrokenPaths, rest []concern.Raised) {
	for _, r := range all {
		switch {
		case r.Source != source && r.Source != sitesSource:
			rest = append(rest, r)
		case r.Code == problem.PathLossy.Code && (losesOnOwnLink(all, r.Node) || losesOnOwnLink(all, r.Object)):
		case !view.Node(r.Node).Alive() || !view.Node(r.Object).Alive():
		case r.Source == source:
			broken = append(broken, r)
		case !slices.ContainsFunc(rest, func(o concern.Raised) bool { return o.Source == sitesSource && o.What == r.What }):
			rest = append(rest, r)
		}
	}
	return broken, rest
}

func losesOnOwnLink(all []concern.Raised, node string) bool {
	return slices.ContainsFunc(all, func(r concern.Raised) bool {
		return r.Node == node && slices.Contains([]string{problem.LinkLossy.Code, problem.LinkFull.Code, problem.InterfaceLossy.Code}, r.Code)
	})
}

// Merged returns the reports as an operator should read them. Both ends report a path, and one bad port breaks many,
// so the paths are listed once, under the member that has most of them.
func (b BrokenPaths) Merged() (list []concern.Raised) {
	for left := slices.Clone(b); len(left) > 0; {
		first, hub, others := left[0], "", []string(nil)
		for _, r := range left {
			for _, node := range []string{r.Node, r.Object} {
				if ends := left.otherEnds(r.Code, node); len(ends) > len(others) {
					first, hub, others = r, node, ends
				}
			}
		}
		left = slices.DeleteFunc(left, func(r concern.Raised) bool { return r.Code == first.Code && (r.Node == hub || r.Object == hub) })
		kind := cmp.Or(problem.Find(first.Code), problem.PathDown)
		first.Node, first.Object, first.What = "", hub, kind.About(strings.Join(others, ", ")).On(hub).What()
		list = append(list, first)
	}
	return list
}

func (b BrokenPaths) otherEnds(code, node string) (ends []string) {
	for _, r := range b {
		switch {
		case r.Code != code:
		case r.Node == node:
			ends = append(ends, r.Object)
		case r.Object == node:
			ends = append(ends, r.Node)
		}
	}
	slices.Sort(ends)
	return slices.Compact(ends)
}

// Cuts lists the pairs of members without a direct connection.
func (b BrokenPaths) Cuts() (cuts voting.Cuts) {
	for _, r := range b {
		if r.Code == problem.NoDirectPath.Code {
			cuts = append(cuts, [2]string{r.Node, r.Object})
		}
	}
	return cuts
}

// Bridge returns a member without which the others could not gather the needed votes, because they reach each other only
// through it. It returns "" if there is none.
func (b BrokenPaths) Bridge(view *state.State, voters []string, needed int) string {
	cut := b.Cuts()
	if len(cut) == 0 {
		return ""
	}
	alive := slices.DeleteFunc(slices.Clone(view.NodeNames()), func(node string) bool { return !view.Node(node).Alive() })
	for _, lost := range alive {
		left := slices.DeleteFunc(slices.Clone(alive), func(node string) bool { return node == lost })
		couldLead := func(leader string) bool {
			votes := len(slices.DeleteFunc(cut.Reached(leader, left), func(node string) bool { return !slices.Contains(voters, node) }))
			return votes >= needed && slices.Contains(voters, leader) && !view.Definition.IsWitness(leader)
		}
		if !slices.ContainsFunc(left, couldLead) {
			return lost
		}
	}
	return ""
}
