package readiness

import (
	"os"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// BehindMirror reports whether a resource's storage comes with its group's mirrored disk, which is not primary on this
// node. Nothing can be checked then: the standby's copy cannot be opened, and the disk below it must not be.
func BehindMirror(d *cluster.Definition, r executor.Resource) bool {
	g := d.Group(r.Group)
	if g == nil || len(g.MirroredDisks) == 0 || d.MirroredDisk(g.MirroredDisks[0]) == nil {
		return false
	}
	device := d.MirroredDisk(g.MirroredDisks[0]).Device()
	if _, err := os.Lstat(device); err == nil {
		return false
	}
	return r.VolumeGroup != nil || r.All != nil || r.Disk != nil && r.Disk.Device == device || r.FileSystem != nil && r.FileSystem.Device == device
}
