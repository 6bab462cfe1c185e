package copies

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// keyOf returns the key of a group's data, or "" if there is no such group or it is not replicated.
func keyOf(d *cluster.Definition, g *cluster.ResourceGroup) string {
	if g == nil {
		return ""
	}
	if r := d.Replicated(g); r != nil {
		return r.Key
	}
	return ""
}

// ancestor returns the group of the old definition that had g's data, or nil. The record follows the data when a group
// is renamed, or its replicated resource is given to another.
func ancestor(old, next *cluster.Definition, g *cluster.ResourceGroup) *cluster.ResourceGroup {
	key := keyOf(next, g)
	if key == "" || old == nil {
		return nil
	}
	if was := old.Group(g.Name); keyOf(old, was) == key {
		return was
	}
	for i := range old.ResourceGroups {
		was := &old.ResourceGroups[i]
		if keyOf(old, was) == key && keyOf(next, next.Group(was.Name)) != key && slices.ContainsFunc(was.Nodes, g.Has) {
			return was
		}
	}
	return nil
}

// Endangered returns why a new definition would endanger replicated data, or "" if it would not. set and held describe
// the groups of the old one.
func Endangered(old, next *cluster.Definition, set func(group string) *Set, held func(group string) []string) string {
	for i := range next.ResourceGroups {
		g := &next.ResourceGroups[i]
		if was := old.Group(g.Name); was != nil && keyOf(old, was) != keyOf(next, g) {
			if nodes := held(g.Name); len(nodes) > 0 {
				return "the replicated data of group " + g.Name + " cannot be added, removed or exchanged while node " + nodes[0] +
					" holds the group. First: clmgr offline resource_group " + g.Name
			}
			if node := staleAndUnguarded(old.Replicated(was), set(g.Name), next, g); node != "" {
				return "group " + g.Name + " must stay replicated: it could start on node " + node + ", whose copy is not current. " +
					"Take that node out of its list first"
			}
		}
		if was := ancestor(old, next, g); was != nil {
			if s := set(was.Name); !s.IsNew() && len(s.Current) > 0 && !slices.ContainsFunc(s.Current, g.Has) {
				return "group " + g.Name + " would lose its current data, which is only on " + strings.Join(s.Current, " and ") +
					". Wait until another copy is current; if the data is lost: clmgr confirm data_loss " + was.Name + " NODE=NAME"
			}
		}
	}
	return ""
}

// staleAndUnguarded returns a node on which the replicated application r, as an ordinary application of g, would start
// with old data.
func staleAndUnguarded(r *cluster.Replicated, s *Set, next *cluster.Definition, g *cluster.ResourceGroup) string {
	if r == nil || s.IsNew() || IsMirror(r) || next.Replicated(g) != nil || !slices.Contains(g.Applications, r.Name) {
		return ""
	}
	for _, node := range g.Nodes {
		if !s.IsUsable(node) {
			return node
		}
	}
	return ""
}

// Fit returns the Set of each replicated group of a new definition. old is nil for the first definition.
func Fit(old, next *cluster.Definition, set func(group string) *Set) map[string]*Set {
	out := map[string]*Set{}
	for i := range next.ResourceGroups {
		g := &next.ResourceGroups[i]
		if was := ancestor(old, next, g); was != nil && set(was.Name) != nil {
			out[g.Name] = set(was.Name).refit(was, g)
		} else if key := keyOf(next, g); key != "" {
			out[g.Name] = &Set{Of: key}
		}
	}
	return out
}

// refit follows a group's name and list. The copy of a new node is kept, because nothing is known about it.
func (s *Set) refit(was, g *cluster.ResourceGroup) *Set {
	w, fresh := s.edit(), s.IsNew()
	if was.Name != g.Name { // the nodes run their standbys by the group's name
		w.Standbys, w.Reported = nil, nil
	}
	for _, node := range was.Nodes {
		if g.Has(node) {
			continue
		}
		w.forget(node)
		if !fresh {
			w.Version++ // the node may be added again before a Current about it arrives
		}
	}
	if fresh && len(w.Current) == 0 {
		w.Version, w.Kept = 0, nil
	}
	for _, node := range g.Nodes {
		if !was.Has(node) && w.Version > 0 {
			w.Kept = with(w.Kept, node)
		}
	}
	return w
}

func (s *Set) forget(node string) {
	s.Current, s.Kept, s.Partial = without(s.Current, node), without(s.Kept, node), without(s.Partial, node)
	s.Unheard = without(s.Unheard, node)
	drop(&s.Left, node)
	drop(&s.Standbys, node)
	drop(&s.Reported, node)
	drop(&s.Attributes, node)
	drop(&s.Written, node)
	if s.Chosen == node {
		s.Chosen = ""
	}
}
