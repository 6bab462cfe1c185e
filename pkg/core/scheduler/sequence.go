package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file orders the groups of an operator's request by their dependencies.

// SortByDependencies sorts the groups of one request so that dependencies start before their dependants and stop after them.
func SortByDependencies(d *cluster.Definition, groups []string, stop bool) []string {
	var out []string
	seen := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		for i := range d.Dependencies {
			x := &d.Dependencies[i]
			first := ""
			switch {
			case stop && x.Parent == name:
				first = x.Child
			case stop && x.Stop == name, !stop && x.Start == name:
				first = x.After
			case !stop && x.Child == name:
				first = x.Parent
			}
			if slices.Contains(groups, first) {
				visit(first)
			}
		}
		out = append(out, name)
	}
	for _, g := range groups {
		visit(g)
	}
	return out
}
