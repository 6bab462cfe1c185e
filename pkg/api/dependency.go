package api

import "slices"

// A DependencyKind says how groups depend on each other.
type DependencyKind string

// The kinds of dependencies. The first three are between two groups, of which the second depends on the first.
const (
	DependsOnParent DependencyKind = "parent"
	StartsAfter     DependencyKind = "start_after"
	StopsAfter      DependencyKind = "stop_after"
	OnSameNode      DependencyKind = "same_node"
	OnOtherNodes    DependencyKind = "different_nodes"
	ApartIfPossible DependencyKind = "apart"
	InSameSite      DependencyKind = "same_site"
)

// A Dependency ties groups to each other.
type Dependency struct {
	Kind   DependencyKind `json:"kind"` // parent, start_after, stop_after, same_node, different_nodes or apart
	Groups []string       `json:"groups"`
}

// StoppedWith lists the groups that must stop before one of these does, directly or through others, nearest first.
func (s *Status) StoppedWith(groups ...string) []string {
	all := slices.Clone(groups)
	for at := 0; at < len(all); at++ {
		for _, d := range s.Dependencies {
			var other string
			switch {
			case len(d.Groups) != 2:
			case d.Kind == DependsOnParent && d.Groups[0] == all[at]:
				other = d.Groups[1]
			case d.Kind == StopsAfter && d.Groups[1] == all[at]:
				other = d.Groups[0]
			}
			if other != "" && !slices.Contains(all, other) {
				all = append(all, other)
			}
		}
	}
	return all[len(groups):]
}
