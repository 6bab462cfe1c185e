package daemon

import (
	"context"
	"path/filepath"
	"runtime"

	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/adoption"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// openDefinitions wires up package define.
func (m *member) openDefinitions() {
	m.definitions = define.New(m.Member, define.Needs{ClusterName: m.id.ClusterName, SnapshotDir: snapshotDir(m.opt.Node), Executors: m.opt.Executors,
		KeepVolumeIDs: repodisk.KeepIDs, Look: m.lookBefore, OnAIX: m.opt.Node.OnAIX(),
		InUse: func(ctx context.Context, d *cluster.Definition, groups []string) []adoption.Use {
			return m.adoption.InUseBy(ctx, d, groups)
		}})
}

// snapshotDir returns the snapshot directory, which on AIX is PowerHA's.
func snapshotDir(node *config.Node) string {
	if runtime.GOOS == "aix" {
		return "/usr/es/sbin/cluster/snapshots"
	}
	return filepath.Join(node.StateDir, "snapshots")
}
