package daemon

import (
	"path/filepath"
	"runtime"

	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// openDefinitions wires up package define.
func (m *member) openDefinitions() {
	m.definitions = define.New(m.Member, define.Needs{ClusterName: m.id.ClusterName, SnapshotDir: snapshotDir(m.opt.Node), Executors: m.opt.Executors,
		KeepVolumeIDs: repodisk.KeepIDs, Look: m.lookBefore, OnAIX: m.opt.Node.OnAIX()})
}

// snapshotDir returns the snapshot directory, which on AIX is PowerHA's.
func snapshotDir(node *config.Node) string {
	if runtime.GOOS == "aix" {
		return "/usr/es/sbin/cluster/snapshots"
	}
	return filepath.Join(node.StateDir, "snapshots")
}
