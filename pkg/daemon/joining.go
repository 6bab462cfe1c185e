package daemon

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/join"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/recovery"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// openMembership wires up package join for this machine.
func (a *Agent) openMembership() {
	needs := join.Needs{Node: a.opt.Node, Logger: a.log, Daemon: lifecycle{a},
		SetSnapshotsAside: func() error { return define.SetAutoAside(snapshotDir(a.opt.Node)) },
		ForgetSecrets:     func() error { return define.ForgetSecrets(snapshotDir(a.opt.Node)) }}
	if n := a.opt.Network; n != nil {
		needs.Dial = n.Dial
	}
	a.Membership = join.New(needs)
}

// lifecycle implements join.Daemon.
type lifecycle struct{ a *Agent }

func (l lifecycle) Definition(ctx context.Context, node string, c api.CreateCluster) (*cluster.Definition, lease.Params, error) {
	d, err := define.First(c, node, l.a.opt.NodeFile, l.a.opt.Node.OnAIX(), repodisk.KeepIDs)
	if err == nil {
		err = l.a.fitsAlone(ctx, node, d, c.File)
	}
	if err != nil {
		return nil, lease.Params{}, err
	}
	p, err := base.TimingsOf(d)
	return d, p, err
}

func (l lifecycle) MayJoin() error {
	a := l.a
	if !a.opt.Node.Witness || a.opt.Network != nil || !startup.PortTaken(a.opt.Node) {
		return nil
	}
	return api.Errorf(api.CodeRefused, "another process on this machine, perhaps the daemon of another cluster, uses port %d. The token was not used. "+
		"Give each daemon its own address (listen: [ADDRESS] in its node file, here %s) and restart it, or set port and gossip_port on all "+
		"members of this cluster", a.opt.Node.Port, a.opt.NodeFile)
}

func (l lifecycle) Prepare(b join.Beginning) error {
	dir := l.a.opt.Node.StateDir
	if b.Members != nil {
		if err := base.KeepAddresses(dir, b.Members); err != nil {
			return err
		}
	}
	if b.Timings != nil {
		if err := durable.Write(base.TimingsFile(dir), b.Timings, 0o600); err != nil {
			return err
		}
	}
	return recovery.BeginEpoch(dir, b.Epoch)
}

func (l lifecycle) Begin(ctx context.Context, id *identity.Identity, log join.Log) error {
	var found func(*member) error
	if log == join.NewLog {
		found = func(m *member) error { return m.raft.Bootstrap() }
	}
	err := l.a.begin(ctx, id, log == join.OwnLog, found)
	if errors.Is(err, recovery.ErrOutdated) {
		return join.ErrLeftBehind
	}
	return err
}

func (l lifecycle) Stop() { l.a.stopMember() }

func (l lifecycle) Current() (*join.Admission, error) {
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

// openAdmission wires up package join for a member.
func (m *member) openAdmission() {
	m.admission = join.NewAdmission(m.Member, join.AdmissionNeeds{Identity: m.id, Port: m.addresses.Port(),
		Servers: m.voters, Recovery: m.recovery, Local: localActivity{m}})
}
