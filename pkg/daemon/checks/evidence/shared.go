package evidence

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// recalledMountPoints returns the mount points that FILESYSTEM=ALL has brought to this node, on a system without a cheap table
// of mounts. The definition does not name them.
func (e *Evidence) recalledMountPoints(d *cluster.Definition) (points []string) {
	for i := range d.ResourceGroups {
		list, _ := resources.Of(d, &d.ResourceGroups[i], e.Name()) // a group that does not resolve has mounted nothing
		for _, r := range list {
			if x, ok := e.needs.Executors[r.Kind].(executor.MountRecaller); ok {
				points = append(points, x.RecallMounts(r)...)
			}
		}
	}
	return points
}
