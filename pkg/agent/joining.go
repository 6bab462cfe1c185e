package agent

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/agent/addresses"
	"github.com/holdfast-ha/holdfast/pkg/agent/define"
	"github.com/holdfast-ha/holdfast/pkg/agent/joining"
	"github.com/holdfast-ha/holdfast/pkg/agent/machine"
	"github.com/holdfast-ha/holdfast/pkg/agent/recovery"
	"github.com/holdfast-ha/holdfast/pkg/agent/timings"
	"github.com/holdfast-ha/holdfast/pkg/agent/volume"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// openMembership wires up package joining for this machine.
func (a *Agent) openMembership() {
	needs := joining.Needs{Node: a.opt.Node, Logger: a.log, Daemon: lifecycle{a},
		SetSnapshotsAside: func() error { return define.SetAutoAside(snapshotDir(a.opt.Node)) },
		ForgetSecrets:     func() error { return define.ForgetSecrets(snapshotDir(a.opt.Node)) }}
	if n := a.opt.Network; n != nil {
		needs.Dial = n.Dial
	}
	a.Membership = joining.New(needs)
}

// lifecycle implements joining.Daemon.
type lifecycle struct{ a *Agent }

func (l lifecycle) Definition(ctx context.Context, node string, c api.CreateCluster) (*cluster.Definition, lease.Params, error) {
	d, err := define.First(c, node, l.a.opt.NodeFile, l.a.opt.Node.OnAIX(), volume.KeepIDs)
	if err == nil {
		err = l.a.fitsAlone(ctx, node, d, c.File)
	}
	if err != nil {
		return nil, lease.Params{}, err
	}
	p, err := timings.Of(d)
	return d, p, err
}

func (l lifecycle) MayJoin() error {
	a := l.a
	if !a.opt.Node.Witness || a.opt.Network != nil || !machine.PortTaken(a.opt.Node) {
		return nil
	}
	return api.Errorf(api.CodeRefused, "another process on this machine, perhaps the daemon of another cluster, uses port %d. The token was not used. "+
		"Give each daemon its own address (listen: [ADDRESS] in its node file, here %s) and restart it, or set port and gossip_port on all "+
		"members of this cluster", a.opt.Node.Port, a.opt.NodeFile)
}

func (l lifecycle) Prepare(b joining.Beginning) error {
	dir := l.a.opt.Node.StateDir
	if b.Members != nil {
		if err := addresses.Keep(dir, b.Members); err != nil {
			return err
		}
	}
	if b.Timings != nil {
		if err := durable.Write(timings.File(dir), b.Timings, 0o600); err != nil {
			return err
		}
	}
	return recovery.BeginEpoch(dir, b.Epoch)
}

func (l lifecycle) Begin(ctx context.Context, id *identity.Identity, log joining.Log) error {
	var found func(*member) error
	if log == joining.NewLog {
		found = func(m *member) error { return m.raft.Bootstrap() }
	}
	err := l.a.begin(ctx, id, log == joining.OwnLog, found)
	if errors.Is(err, recovery.ErrOutdated) {
		return joining.ErrLeftBehind
	}
	return err
}

func (l lifecycle) Stop() { l.a.stopMember() }

func (l lifecycle) Current() (*joining.Admission, error) {
	m, err := l.a.configured()
	if err != nil {
		return nil, err
	}
	return m.admission, nil
}

func (l lifecycle) NewToken(ctx context.Context, who api.Caller, t api.NewToken) (api.JoinToken, error) {
	m, err := l.a.configured()
	if err != nil {
		return api.JoinToken{}, err
	}
	return m.operations.NewToken(ctx, who, t)
}

func (l lifecycle) SetLogAside() (bool, error) {
	return recovery.SetLogAside(l.a.opt.Node.StateDir, l.a.log)
}

// openAdmission wires up package joining for a member.
func (m *member) openAdmission() {
	m.admission = joining.NewAdmission(m.Member, joining.AdmissionNeeds{Identity: m.id, Port: m.addresses.Port(),
		Servers: m.voters, Recovery: m.recovery, Local: localActivity{m}})
}
