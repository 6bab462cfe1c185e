package agent

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/agent/update"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/worker/orders"
)

// openUpdates wires the package update.
func (m *member) openUpdates() {
	m.updates = update.New(m.Member, update.Needs{ClusterID: m.id.ClusterUUID, StateDir: m.opt.Node.StateDir, BootID: m.opt.BootID, OutputDir: m.opt.Runner.OutputDir(),
		Status: m.shown.Status, Image: m.backups.Fresh, CheckScript: executor.CheckScript, Run: m.opt.Runner.Run, Reboot: m.reboot,
		Probe: func(ctx context.Context, view *state.State, group, name string) (executor.Status, string) {
			return probeApplication(ctx, m.worker, view, group, name)
		},
		NIM: orders.NIM{CommandDir: m.opt.Node.CommandDir},
		Do: func(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
			return m.operations.Do(ctx, who, r)
		},
		Verify: func(ctx context.Context, who api.Caller, r api.VerifyRequest) (api.VerifyReport, error) {
			return m.inspection.Verify(ctx, who, r)
		}})
}

// probeApplication says how an application of a group that is online on this node is.
func probeApplication(ctx context.Context, w *resources.Worker, view *state.State,
	group, name string) (executor.Status, string) {
	t, err := w.Target(view.Definition, group, view.Instance(group, w.Name()).Generation)
	if err != nil {
		return executor.Unknown, err.Error()
	}
	for _, r := range t.Resources {
		if r.App != nil && r.Name == name {
			result := w.Step(executor.WithGeneration(ctx, t.Generation), r, resources.JobProbe)
			return result.Status, resources.SentenceOf(result)
		}
	}
	return executor.Unknown, "group " + group + " has no application " + name
}

// reboot has the system reboot this node. A node of the lab is no machine: its deadman resets it.
func (m *member) reboot(ctx context.Context) error {
	if m.opt.Node.Deadman.Backend == config.BackendLab {
		m.OnLoop(func() { m.watchdog.Reset("the node reboots for an update") })
		return nil
	}
	c, err := update.RebootCommand(m.opt.Node.OnAIX(), m.opt.Node.CommandDir)
	if err != nil {
		return err
	}
	return m.opt.Runner.Run(ctx, c).Err
}
