package daemon

import (
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/account"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// openCSPOC wires up package cspoc.
func (m *member) openCSPOC() {
	node := m.opt.Node
	needs := cspoc.Needs{Life: m.opt.instance, Audit: m.a.auditLog, Record: cspoc.Recorder(m.Member, filepath.Join(node.LogDir, "log", "cspoc.log")),
		Own:          append([]string{node.StateDir, node.RunDir, node.LogDir, m.a.IdentityDir(), filepath.Dir(config.NodeFile)}, node.Programs...),
		Backups:      filepath.Join(node.StateDir, "filebackup"),
		VolumeGroups: m.opt.Executors[executor.KindVolumeGroup], Drill: &m.drill, Worker: m.worker, Groups: &m.groups, Known: m.evidence.Known,
		Lacks: m.evidence.Lacks, Uses: m.evidence.Uses}
	if m.opt.Runner != nil {
		needs.Run = m.opt.Runner.Run
		o := account.Options{Run: m.opt.Runner.Run, System: account.Linux, ExpiryDir: filepath.Join(node.StateDir, "expiry")}
		if node.OnAIX() {
			o.System, o.CommandDir = account.AIX, node.CommandDir
		}
		needs.Accounts = account.New(o)
	}
	m.cspoc = cspoc.New(m.Member, needs)
}
