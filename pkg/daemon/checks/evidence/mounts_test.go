package evidence

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// A new volume group was mounted inside a group's file system but not added to the group, and a takeover lost its orders.
func TestDiskMountedInsideGroupIsReported(t *testing.T) {
	for _, applications := range [][]string{{"app"}, nil} {
		inRig(t, func(r *rig) { r.definition.ResourceGroups[0].Applications = applications; withDisk(r) }, func(r *rig, n1, _ *machine) {
			mount := func(list ...mtab.Mount) { r.change(func() { n1.table = append(n1.table, list...) }) }
			mount(mtab.Mount{Point: "/", Type: "ext4", Source: "/dev/root"},
				mtab.Mount{Point: "/data/jail/lib", Type: "ext4", Source: "/dev/root"},
				mtab.Mount{Point: "/database", Type: "xfs", Source: "/dev/a"},
				mtab.Mount{Point: "/data/snapshot", Type: "xfs", Source: "/dev/b", Options: "ro,relatime"},
				mtab.Mount{Point: "/data/tmp", Type: "xfs", Source: "/dev/c"},
				mtab.Mount{Point: "/data/backup", Type: "xfs", Source: "/dev/d"},
				mtab.Mount{Point: "/data/trans", Type: "nfs4", Source: "server:/trans"},
				mtab.Mount{Point: "/data/layers/1", Type: "overlay", Source: "overlay"})
			r.quietFor(2 * time.Minute)
			mount(mtab.Mount{Point: "/data/more", Type: "jfs2", Source: "/dev/morelv"})
			r.quietFor(20 * time.Second)
			r.after(30*time.Second, "n1 data_outside")
			r.definition.FileSystems = append(r.definition.FileSystems, cluster.FileSystem{Name: "more", Device: "/dev/morelv", MountPoint: "/data/more"})
			r.show()
			r.after(time.Minute, "n1 data_outside")
			r.definition.ResourceGroups[0].FileSystems = []string{"data", "more"}
			r.show()
			r.after(within)
		})
	}
}
