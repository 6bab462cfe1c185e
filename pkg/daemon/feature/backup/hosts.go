package backup

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// hostHomes assigns a reading node to each machine. The nodes that are up take turns.
func hostHomes(view *state.State, j *cluster.Backup, nodes map[string]rules.NodeState) map[string]string {
	from, home := j.Nodes, map[string]string{}
	if len(from) == 0 {
		from = view.Definition.ServingNodes()
	}
	if up := slices.DeleteFunc(slices.Clone(from), func(n string) bool { return nodes[n] != rules.Up }); len(up) > 0 {
		from = up
	}
	for i, host := range j.Hosts {
		if len(from) > 0 {
			home[host] = from[i%len(from)]
		}
	}
	return home
}
