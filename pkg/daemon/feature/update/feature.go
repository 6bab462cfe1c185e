package update

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// ledgerFile is in the state directory.
const ledgerFile = "update.json"

// Feature plugs rolling updates into the daemon. It must be listed after the backup feature.
type Feature struct{}

var _ feature.ServiceGuard = (*Updates)(nil)

// Describe implements feature.Feature.
func (Feature) Describe() feature.Description {
	return feature.Description{
		Name:   "update",
		Effect: "no rolling update or turn can begin or continue",
		Files:  []string{ledgerFile},
		Calls:  []feature.Call{feature.Show(api.CallUpdate, (*Updates).Show)},
		Operations: []feature.Operation{
			feature.Operate(api.OpUpdate, (*Updates).Begin),
			feature.Operate(api.OpStopUpdate, (*Updates).Stop),
			feature.Operate(api.OpStartUpdate, (*Updates).Resume),
			feature.Operate(api.OpStartTurn, (*Updates).StartTurn),
			feature.Operate(api.OpStopTurn, (*Updates).StopTurn),
		},
	}
}

// Open implements feature.Feature.
func (Feature) Open(env feature.Env) (feature.Instance, error) {
	backup, err := env.Other("backup")
	if err != nil {
		return nil, err
	}
	return New(env.Member, Needs{Runner: env.Runner, Operator: env.Operator, Backups: backups{backup, env.Member},
		Machine: machine{env.Machine, env.Node, env.Runner}, ClusterID: env.Identity.ClusterUUID,
		StateDir: env.Node.StateDir, BootID: env.BootID, OutputDir: env.OutputDir,
		NIM: orders.NIM{CommandDir: env.Node.CommandDir}}), nil
}

// backupInstance is the instance of the backup feature.
type backupInstance interface {
	Fresh(node string) (covered bool, why string)
}

// backups asks the backup feature.
type backups struct {
	handle *feature.Handle
	member *member.Member
}

// Image implements Backups. If the backup feature has stopped, no image counts as good enough.
func (b backups) Image(node string) (covered bool, why string) {
	type verdict struct {
		covered bool
		why     string
	}
	v, err := feature.Use(b.member.Context(), b.handle, func(_ context.Context, s backupInstance) (v verdict, _ error) {
		v.covered, v.why = s.Fresh(node)
		return v, nil
	})
	if d := b.member.View().Definition; err != nil && d != nil && len(d.Backups) > 0 {
		return true, "it is unknown whether node " + node + " has a good backup, because " + err.Error()
	}
	return v.covered, v.why
}

// machine is the real node.
type machine struct {
	feature.Machine
	node   *config.Node
	runner feature.Runner
}

// Reboot implements Machine. A lab node has no system of its own to reboot, so its deadman resets it.
func (m machine) Reboot(ctx context.Context) error {
	if m.node.Deadman.Backend == config.BackendLab {
		m.Reset("the node reboots for an update")
		return nil
	}
	c, err := RebootCommand(m.node.OnAIX(), m.node.CommandDir)
	if err != nil {
		return err
	}
	return m.runner.Run(ctx, c).Err
}
