package backup

import (
	"context"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Files in the state directory.
const (
	recordsFile = "backups.json"
	triesFile   = "backup-tries.json"
)

// Feature plugs backups into the daemon.
type Feature struct{}

var (
	_ feature.Founder   = Feature{}
	_ feature.Connector = (*Backups)(nil)
	_ feature.Checker   = (*Backups)(nil)
	_ feature.Cleaner   = (*Backups)(nil)
)

// Describe implements feature.Feature.
func (Feature) Describe() feature.Description {
	return feature.Description{
		Name:   "backup",
		Effect: "it makes no backups, and while it leads no other node does",
		Files:  []string{recordsFile, triesFile},
		Calls: []feature.Call{
			feature.Show(api.CallBackups, (*Backups).List),
			feature.Answer(api.CallImages, (*Backups).Images),
			feature.Answer(api.CallChangeImage, (*Backups).ChangeImage),
			feature.Answer(api.CallRestore, (*Backups).Restore),
		},
		Operations: []feature.Operation{
			feature.Operate(api.OpStartBackup, (*Backups).StartRun),
			feature.Operate(api.OpStopBackup, (*Backups).StopRun),
		},
	}
}

// Open implements feature.Feature.
func (Feature) Open(env feature.Env) (feature.Instance, error) {
	return New(env.Member, Needs{Runner: env.Runner, Cluster: env.Operator, ClusterID: env.Identity.ClusterUUID,
		Identity: env.Identity, StateDir: env.Node.StateDir, RunDir: env.Node.RunDir, Metrics: env.Metrics,
		Snapshots: env.Snapshots})
}

// FitsAlone implements feature.Founder.
func (Feature) FitsAlone(ctx context.Context, env feature.Env, node string, d *cluster.Definition, file string) error {
	return FitsAlone(ctx, Needs{Runner: env.Runner, StateDir: env.Node.StateDir, RunDir: env.Node.RunDir}, node, d, file)
}

// Cleanup resumes the applications and removes the snapshots of backups that a panic interrupted. It works from the
// file, as the next daemon would, because the data in memory may be locked or inconsistent.
func (b *Backups) Cleanup(ctx context.Context) {
	fresh := &Backups{Member: b.Member, needs: b.needs, tries: tries{path: filepath.Join(b.needs.StateDir, triesFile)}}
	if err := fresh.tries.load(); err != nil {
		b.Log().Error("cannot read which backups were interrupted; an application may still be paused", "error", err)
		return
	}
	fresh.finishOld(ctx)
	if d := b.View().Definition; d != nil {
		fresh.records = newRecords(b.needs.ClusterID)
		fresh.raiseAfter(d)
	}
}
