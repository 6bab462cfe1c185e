package evidence

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// recaller stands in for AIX's executor of FILESYSTEM=ALL.
type recaller struct {
	executor.Executor
	m *machine
}

func (x recaller) RecallMounts(executor.Resource) (points []string) {
	x.m.change(func() {
		if x.m.rig.holder == x.m.name {
			points = []string{"/app"}
		}
	})
	return points
}

// A file on a file system of FILESYSTEM=ALL was reported as missing on the standby, which refused each planned move.
func TestFilesOfAllFileSystemsAreNotCompared(t *testing.T) {
	inRig(t, func(r *rig) {
		d := r.definition
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "appvg"}}
		d.ResourceGroups[0].VolumeGroups, d.ResourceGroups[0].AllFileSystems = []string{"appvg"}, true
		d.ApplicationControllers[0].Config = []string{"/app/settings"}
		r.nodes["n1"].write("/app/settings", "port 80")
		r.show()
	}, func(r *rig, _, _ *machine) { r.after(time.Minute) })
}
