package evidence

import (
	"os"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// withDisk gives the group a file system, in which its application works.
func withDisk(r *rig) {
	r.definition.FileSystems = []cluster.FileSystem{{Name: "data", Device: "/dev/data", MountPoint: "/data"}}
	r.definition.ResourceGroups[0].FileSystems = []string{"data"}
	r.show()
	for _, m := range r.nodes {
		m.write("/data/main/table", "rows")
		m.table, m.running = []mtab.Mount{{Point: "/data", Type: "xfs"}}, drift.Running{Directory: "/data/main"}
	}
}

// A tablespace was on a local disk. The advice led to a copy on the standby, which ended the warning and lost rows.
func TestNoCopyEndsWarningOfDataOutside(t *testing.T) {
	inRig(t, withDisk, func(r *rig, n1, n2 *machine) {
		r.quietFor(time.Minute)
		n1.write("/srv/fast/orders", "\x00\x01row")
		r.change(func() {
			n1.running.Written, n1.running.Rewritten = []string{"/srv/fast/orders"}, []string{"/srv/fast/orders"}
		})
		r.after(within, "n1 data_outside")
		r.after(5*time.Minute, "n1 data_outside") // and n2 is not told to get the directory
		n2.write("/srv/fast/orders", "\x00\x01row")
		r.after(5*time.Minute, "n1 data_outside")
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckOwnStorage, Object: "/srv/fast"}}
		r.show()
		r.after(within)
		r.definition.Waivers = nil
		r.show()
		r.after(within, "n1 data_outside")
		if err := os.Rename(n1.root+"/srv/fast", n1.root+"/data/fast"); err != nil {
			t.Fatal(err)
		}
		r.after(within)
	})
}

// The mode of the data directory was changed under a running database, which then started nowhere.
func TestChangedModeWarnsUntilStartAcceptsIt(t *testing.T) {
	chmod := func(m *machine, mode os.FileMode) {
		if err := os.Chmod(m.root+"/data/main", mode); err != nil {
			t.Error(err)
		}
	}
	inRig(t, func(r *rig) { withDisk(r); chmod(r.nodes["n1"], 0o700) }, func(r *rig, n1, _ *machine) {
		chmod(n1, 0o770)
		r.after(within, "n1 start_in_doubt")
		if kept := n1.stored().starts("shop"); len(kept) != 1 || kept[0].Rights["/data/main"].Mode != 0o700 {
			t.Errorf("the next daemon finds %+v", kept)
		}
		r.runOn("n1") // the same processes, as after a suspension
		r.after(time.Minute, "n1 start_in_doubt")
		r.change(func() { n1.running.Oldest = pid + 1 })
		r.after(within)
	})
}
