package linux

import "github.com/holdfast-ha/holdfast/pkg/resource/executor"

// MountPoints implements executor.Mounter.
func (x *AllFileSystems) MountPoints(r executor.Resource) (points []string) {
	devices, _ := x.devices(r.All.VolumeGroup) // unknown devices are skipped
	mounts, _, _ := mountsOf(devices)
	for _, m := range mounts {
		points = append(points, m.Point)
	}
	return points
}
