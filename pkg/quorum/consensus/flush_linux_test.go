package consensus

import (
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/test/fake/aixkernel"
)

// If the kernel cannot flush directories, as on AIX, snapshots are still taken, old ones are removed, and a server
// starts from the newest.
func TestSnapshotsWorkWithoutDirectorySync(t *testing.T) {
	aixkernel.Run(t, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			defer c.close()
			c.tune = func(cfg *Config) {
				cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 4, 200*time.Millisecond
			}
			lead := c.form("a")
			for i := range 64 {
				c.propose(lead, fmt.Sprint(i))
				time.Sleep(100 * time.Millisecond)
			}
			list, err := filepath.Glob(filepath.Join(c.dir, "a", snapshotsDir, "*"))
			if err != nil || len(list) != keptSnapshots {
				t.Errorf("snapshots %v, %v, want %d", list, err, keptSnapshots)
			}
			c.stop("a")
			if a := c.start("a"); a.fsm.restored != 1 {
				t.Errorf("%d snapshots were restored at the start", a.fsm.restored)
			}
		})
	})
}
