package status

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func dependencies(def *cluster.Definition) (out []api.Dependency) {
	add := func(kind api.DependencyKind, groups ...string) {
		out = append(out, api.Dependency{Kind: kind, Groups: groups})
	}
	for i := range def.Dependencies {
		switch d := &def.Dependencies[i]; {
		case d.Parent != "":
			add(api.DependsOnParent, d.Parent, d.Child)
		case d.Start != "":
			add(api.StartsAfter, d.After, d.Start)
		case d.Stop != "":
			add(api.StopsAfter, d.After, d.Stop)
		case d.SameNode != nil:
			add(api.OnSameNode, d.SameNode...)
		case d.DifferentNodes != nil:
			add(api.OnOtherNodes, slices.Concat(d.DifferentNodes.High, d.DifferentNodes.Intermediate, d.DifferentNodes.Low)...)
		case d.SameSite != nil:
			add(api.InSameSite, d.SameSite...)
		case d.Apart != nil:
			add(api.ApartIfPossible, d.Apart...)
		}
	}
	return out
}
