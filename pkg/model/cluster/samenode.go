package cluster

import "slices"

// MovesWith returns the group, followed by the other members of its same-node set.
func (d *Definition) MovesWith(group string) []string {
	out := []string{group}
	for _, x := range d.Dependencies {
		if slices.Contains(x.SameNode, group) {
			out = append(out, slices.DeleteFunc(slices.Clone(x.SameNode), func(name string) bool { return name == group })...)
		}
	}
	return out
}
