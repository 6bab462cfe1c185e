package member

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// RefuseWitness returns an error if one of the nodes is a witness. lack completes "so it ...".
func RefuseWitness(d *cluster.Definition, lack string, nodes ...string) error {
	for _, node := range nodes {
		if d.IsWitness(node) {
			return api.Errorf(api.CodeRefused, "node %s is a witness and only votes, so it %s; nothing was done", node, lack)
		}
	}
	return nil
}
