package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/test/fake/aixkernel"
)

// A cluster forms, takes snapshots and restarts its nodes on a kernel that cannot flush directories, as on AIX. Neither
// our own code nor a library treats that as a failure.
func TestClusterWorksWithoutDirectoryFsync(t *testing.T) {
	aixkernel.Run(t, func(t *testing.T) {
		inBubble(t, options{snapshots: true, volume: true}, func(r *rig) {
			r.await(time.Minute, "the group is served", func() bool { return r.holder("g1") != "" })
			home := r.holder("g1")
			r.machines[home].crash()
			r.await(time.Minute, "the group is served elsewhere", func() bool { h := r.holder("g1"); return h != "" && h != home })
			r.recover(5 * time.Minute)
		})
	})
}
