package daemon

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/operate"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// openFeatures wires up package feature.
func (m *member) openFeatures() {
	snapshots, _ := m.opt.Executors[executor.KindVolumeGroup].(executor.Snapshotter)
	m.features = feature.Open(m.opt.Features, feature.Env{Member: m.Member, Node: m.opt.Node, Identity: m.id,
		BootID: m.opt.BootID, Port: m.addresses.Port(), Metrics: m.opt.Metrics, Runner: featureRunner{m.opt.Runner},
		OutputDir: m.opt.Runner.OutputDir(), Operator: featureOperator{m}, Machine: featureMachine{m}, Snapshots: snapshots})
}

// Features implements feature.Daemon.
func (a *Agent) Features() (*feature.Set, error) {
	m, err := a.configured()
	if err != nil {
		return nil, err
	}
	return m.features, nil
}

// featureRunner implements feature.Runner.
type featureRunner struct{ *executor.Runner }

func (featureRunner) CheckScript(path string) error { return executor.CheckScript(path) }

// featureOperator implements feature.Operator.
type featureOperator struct{ m *member }

func (o featureOperator) Status() api.Status { return o.m.shown.Status() }

func (o featureOperator) Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	return operate.Unattended{Operations: o.m.operations, Planned: true}.Do(ctx, who, r)
}

func (o featureOperator) Preview(ctx context.Context, who api.Caller, q api.PreviewRequest) (api.Preview, error) {
	return o.m.operations.Preview(ctx, who, q)
}

func (o featureOperator) Verify(ctx context.Context, who api.Caller, r api.VerifyRequest) (api.VerifyReport, error) {
	return o.m.inspection.Verify(ctx, who, r)
}

// featureMachine implements feature.Machine.
type featureMachine struct{ m *member }

func (f featureMachine) Reset(why string) { f.m.OnLoop(func() { f.m.watchdog.Reset(why) }) }

func (f featureMachine) Probe(ctx context.Context, view *state.State, group, name string) (executor.Status, string) {
	w := f.m.worker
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

// serveNewcomer answers a machine without a certificate: the rescue system of a dead node, or a node that joins.
func (m *member) serveNewcomer(ctx context.Context, remote string, body []byte) ([]byte, error) {
	if answer, claimed, err := m.features.ServeRescue(ctx, remote, body); claimed {
		return answer, err
	}
	return m.admission.ServeJoin(ctx, remote, body)
}

// fitsAlone is fits for the node that founds a cluster.
func (a *Agent) fitsAlone(ctx context.Context, node string, d *cluster.Definition, file string) error {
	if err := define.FitsAlone(ctx, a.opt.Executors, node, d, file); err != nil {
		return err
	}
	if err := fencing.FitsAlone(ctx, a.opt.Fencer, node, d, file); err != nil {
		return err
	}
	env := feature.Env{Node: a.opt.Node, Runner: featureRunner{a.opt.Runner}}
	return feature.FitsAlone(ctx, a.opt.Features, env, node, d, file)
}

// fits asks the nodes whether they can use everything that a new definition refers to.
func (m *member) fits(ctx context.Context, c api.DefinitionChange) error {
	if err := m.definitions.Fits(ctx, c); err != nil {
		return err
	}
	d, err := m.definitions.Decoded(c)
	if err != nil || m.definitions.Applied(c.ID) {
		return err
	}
	if err := m.fencing.Fits(ctx, d, c.File); err != nil {
		return err
	}
	return m.features.Fits(ctx, d, c.File)
}
