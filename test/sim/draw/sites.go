package draw

import (
	"math/rand/v2"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// WithSites puts the nodes into two rooms, and a witness mostly into a third place. Groups get site policies, wait for
// an operator, or stay in one site.
func WithSites(r *rand.Rand, d *cluster.Definition) *cluster.Definition {
	d = d.Clone()
	d.Sites = []cluster.Site{{Name: "east"}, {Name: "west"}, {Name: "third"}}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if n.Site = d.Sites[i%2].Name; n.Witness && r.IntN(4) > 0 || r.IntN(10) == 0 {
			n.Site = "third"
		}
	}
	for i := range d.ResourceGroups {
		d = try(r, d, func(r *rand.Rand, d *cluster.Definition) {
			g := &d.ResourceGroups[i]
			g.SitePolicy = Pick(r, cluster.IgnoreSites, cluster.PreferPrimarySite, cluster.OnEitherSite)
			g.SiteFailure = Pick(r, "", "", "", cluster.SiteFailureNotify)
		})
	}
	for range r.IntN(3) {
		d = try(r, d, func(r *rand.Rand, d *cluster.Definition) {
			set := []string{someGroup(r, d).Name, someGroup(r, d).Name, someGroup(r, d).Name}
			slices.Sort(set)
			d.Dependencies = append(d.Dependencies, cluster.Dependency{SameSite: slices.Compact(set)})
		})
	}
	return d
}
