package define

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// First returns the definition with which node self founds a cluster, built from a whole file or from nodes and their
// addresses. For keepVolumeIDs, see Needs.
func First(c api.CreateCluster, self, nodeFile string, onAIX bool, keepVolumeIDs func(old, d *cluster.Definition) error) (*cluster.Definition, error) {
	var d *cluster.Definition
	if c.YAML != "" {
		var err error
		if d, err = Proposed(&state.State{}, onAIX, c.File, c.YAML); err != nil {
			return nil, err
		}
		if c.Name != "" && c.Name != d.Name {
			return nil, api.Errorf(api.CodeInvalid, "the definition belongs to cluster %s, not %s", d.Name, c.Name)
		}
	} else {
		d = fromSeeds(c, self)
		d.Defaults()
		if problems := d.Validate(); len(problems) > 0 {
			return nil, verify.ProblemsError(problems)
		}
	}
	if err := keepSecrets(&state.State{}, d, false); err != nil {
		return nil, err
	}
	if err := keepVolumeIDs(nil, d); err != nil {
		return nil, err
	}
	if d.Node(self) == nil {
		return nil, api.Errorf(api.CodeInvalid, "the definition has no node %q, but this node has that name. Add the node to the definition, "+
			"or set another name of this node in %s", self, nodeFile)
	}
	if err := verify.ForNewCluster(d); err != nil {
		return nil, err
	}
	return d, nil
}

// fromSeeds builds a definition from the nodes and the networks of their addresses.
func fromSeeds(c api.CreateCluster, self string) *cluster.Definition {
	d := &cluster.Definition{Name: c.Name}
	seeds := c.Nodes
	if len(seeds) == 0 {
		seeds = []api.Seed{{Name: self}}
	}
	nets := map[string]bool{}
	for _, s := range seeds {
		d.Nodes = append(d.Nodes, cluster.Node{Name: s.Name, Addresses: s.Addresses})
		for _, n := range slices.Sorted(maps.Keys(s.Addresses)) {
			if !nets[n] {
				nets[n] = true
				d.Networks = append(d.Networks, cluster.Network{Name: n})
			}
		}
	}
	return d
}
