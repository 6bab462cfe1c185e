package daemon

import (
	"context"
	"io"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/probeport"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// ErrGlassRefused means that a break-glass command changed nothing.
var ErrGlassRefused = breakglass.ErrRefused

// HoldMachine takes the lock that the daemon and a break-glass command share.
func HoldMachine(node *config.Node) (release func(), err error) { return breakglass.HoldMachine(node) }

// GlassOptions configure a break-glass command. In Options, Node, Version and Logger are required.
type GlassOptions struct {
	Options
	Group   string    // see breakglass.Options
	File    string    //
	Confirm string    //
	Ask     io.Reader //
	Out     io.Writer //
	By      string    //

	dial func(ctx context.Context, address string) error
}

func (o *GlassOptions) command() breakglass.Options {
	return breakglass.Options{Node: o.Node, Group: o.Group, File: o.File, Confirm: o.Confirm, Ask: o.Ask, Out: o.Out, By: o.By, Dial: o.dial}
}

// BreakGlassStart starts a resource group on this node without the cluster (breakglass.Start).
func BreakGlassStart(ctx context.Context, o GlassOptions) error {
	return breakglass.Start(ctx, o.command(), func() (breakglass.Needs, error) { return glassNeeds(o.Options) })
}

// BreakGlassStop releases a group that BreakGlassStart started.
func BreakGlassStop(ctx context.Context, o GlassOptions) error {
	return breakglass.Stop(ctx, o.command(), func() (breakglass.Needs, error) { return glassNeeds(o.Options) })
}

// glassNeeds creates the parts that a break-glass command uses, without running a daemon.
func glassNeeds(o Options) (breakglass.Needs, error) {
	a, err := New(o)
	if err != nil {
		return breakglass.Needs{}, err
	}
	m := &member{a: a, opt: &a.opt, mail: newMailbox()}
	m.fsm = base.NewMachine(func() {}, func(string) {})
	if m.tombstones, err = executor.OpenTombstones(filepath.Join(o.Node.StateDir, "tombstones")); err != nil {
		return breakglass.Needs{}, err
	}
	return breakglass.Needs{Log: a.log, Audit: a.auditLog, BootID: m.opt.BootID, IdentityDir: a.IdentityDir(), SnapshotDir: snapshotDir(o.Node), Runner: m.opt.Runner,
		Tombstones: m.tombstones, OpenVolume: a.opt.OpenVolume, VolumeRest: repodisk.Rest,
		Worker: func(node string, view *state.State) *resources.Worker {
			m.fsm.Show(view)
			m.openBase(node, a.log)
			m.timings.Follow(view, node)
			m.worker = resources.New(m.Member, resources.Needs{Executors: m.opt.Executors, Runner: m.opt.Runner,
				Tombstones: m.tombstones, Metrics: m.opt.Metrics, Ports: probeport.NewKeeper(m.opt.Runner)})
			a.mu.Lock()
			a.member = m // the executors get the application monitors from it
			a.mu.Unlock()
			return m.worker
		},
		Register: func(ctx context.Context, node string, devices []cluster.FenceDevice) error {
			return fencing.Register(ctx, a.opt.Fencer, m.opt.Runner, node, devices, true)
		}}, nil
}
