package define

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// First returns the definition with which node self founds a cluster, built from a whole file or from nodes and their
// addresses. For keepVolumeIDs, see Needs.
func First(c api.CreateCluster, self, nodeFile string, keepVolumeIDs func(old, d *cluster.Definition) error) (*cluster.Definition, error) {
	var d *cluster.Definition
	if c.YAML != "" {
		var err error
		if d, err = Decode(c.File, c.YAML); err != nil {
			return nil, err
		}
		if c.Name != "" && c.Name != d.Name {
			return nil, api.Errorf(api.CodeInvalid, "the definition belongs to cluster %s, not %s", d.Name, c.Name)
		}
	} else {
		d = fromSeeds(c, self)
		d.Defaults()
		if problems := d.Validate(); len(problems) > 0 {
			return nil, problemsError(problems)
		}
	}
	if problems := d.EdgeAddresses(nil); len(problems) > 0 {
		return nil, problemsError(problems)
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
	if d.Undecided() {
		return nil, api.Errorf(api.CodeRefused, "%s", cluster.TwoNodeSentence)
	}
	if len(d.Nodes) == 2 && len(d.ServingNodes()) == 1 {
		return nil, api.Errorf(api.CodeRefused, "a witness is of no use to a single node. Name two nodes beside it, or leave it out")
	}
	if d.Settings.LastStanding {
		return nil, api.Errorf(api.CodeRefused, "%s", LastStandingSentence)
	}
	if len(d.Nodes) > 1 {
		for i := range d.Nodes {
			if len(d.Nodes[i].Addresses) == 0 {
				return nil, api.Errorf(api.CodeMissing, "node %s has no address, so the other nodes cannot reach it", d.Nodes[i].Name)
			}
		}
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

func problemsError(list []cluster.Problem) error {
	e := api.Errorf(api.CodeInvalid, "the definition cannot be used; nothing was changed")
	for _, p := range list {
		e.Faults = append(e.Faults, api.Fault{Key: p.Path, Message: p.Sentence()})
	}
	return e
}
