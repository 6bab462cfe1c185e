package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/operate"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/boot"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/voters"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/salvage"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// salvaging describes a daemon that runs on a copy of a damaged state directory.
type salvaging struct {
	why      string
	stateDir string // the damaged one
}

// Serve runs a daemon, as New and Run do. If the state directory is damaged while the deadman is armed, it runs one on
// a copy of that directory (package salvage). Options.Logger and Options.Armed are required.
func Serve(ctx context.Context, opt Options) error {
	why, begun := salvage.Begun(opt.Node)
	if !begun || !opt.Armed() { // otherwise only the copy knows what runs here
		err := serveOwnState(ctx, opt, begun)
		if !errors.As(err, new(salvage.Damage)) || NeedsAdministrator(err) || ctx.Err() != nil || !opt.Armed() {
			return err
		}
		why = err.Error()
		if cerr := salvage.Begin(opt.Node, why); cerr != nil {
			return fmt.Errorf("%w. The groups cannot be handed over, so this node will be reset: %w", err, cerr)
		}
	}
	opt.Logger.Error("the state directory is damaged; this node goes on without a vote, and hands over its groups", "error", why)
	node := *opt.Node
	opt.salvaging, node.StateDir = &salvaging{why, node.StateDir}, salvage.Dir(&node)
	opt.Node = &node
	return newAndRun(ctx, opt)
}

// serveOwnState runs a daemon on the state directory. copied says that its predecessor ran on a copy.
func serveOwnState(ctx context.Context, opt Options, copied bool) error {
	if copied {
		if err := diskspace.Await(ctx, opt.Node.StateDir, opt.Logger); err != nil || ctx.Err() != nil {
			return err
		}
	}
	// The records of a break-glass start are newer than the copy, and Run refuses to start beside one.
	if marks, _ := breakglass.Marks(opt.Node.StateDir); len(marks) == 0 {
		if err := salvage.End(opt.Node); err != nil {
			return err
		}
	}
	return newAndRun(ctx, opt)
}

func newAndRun(ctx context.Context, opt Options) error {
	a, err := New(opt)
	if err != nil {
		return err
	}
	return a.Run(ctx)
}

// damage marks an error as one of the state directory.
func damage(err error) error {
	if err == nil {
		return nil
	}
	return salvage.Damage{Err: err}
}

// takePart starts this node's part in its cluster, if it has one.
func (a *Agent) takePart(ctx context.Context) error {
	if a.opt.salvaging != nil {
		id, err := identity.Load(a.IdentityDir())
		if err == nil {
			err = os.RemoveAll(salvage.LogDir(a.opt.Node.StateDir))
		}
		if err != nil {
			return err
		}
		return a.begin(ctx, id, false, nil)
	}
	if a.opt.Armed != nil {
		if err := a.checkContinuity(); err != nil && a.opt.Armed() {
			return damage(err)
		}
	}
	if err := diskspace.Await(ctx, a.opt.Node.StateDir, a.log); err != nil || ctx.Err() != nil {
		return err
	}
	return a.Membership.Start(ctx)
}

// checkContinuity returns why this daemon would wait or begin anew instead of renewing its predecessor's lease.
func (a *Agent) checkContinuity() error {
	dir := a.opt.Node.StateDir
	if err := diskspace.CheckDir(dir); err != nil {
		return err
	}
	if _, err := consensus.LoadIdentity(salvage.LogDir(dir)); err != nil {
		return err
	}
	return boot.CheckLife(dir)
}

// isolateLog makes the log of a salvaging daemon a server that no member knows or reaches.
func (m *member) isolateLog(cfg *consensus.Config) {
	cfg.ID, cfg.Bookmark, cfg.Listener = identity.NewRaftID(m.Name()), "", salvage.Deaf(cfg.Listener)
}

// openSalvage opens the member without its log.
func (m *member) openSalvage(lifeLost bool) {
	m.Serve(voters.MethodConfirm, true, func(context.Context, string, []byte) ([]byte, error) {
		return nil, fmt.Errorf("node %s has no log: %w", m.Name(), peer.ErrUnreachable)
	})
	follower := salvage.NewFollower(m.Member)
	m.Open(follower, m.links.Peer)
	show := func(view *state.State) {
		// The deadman was armed in a life that the log knows, and no later one began while it stayed armed.
		if n := view.Node(m.Name()); lifeLost && n != nil && n.BootID == m.opt.BootID && n.Armed != nil {
			lifeLost = m.life.Resume(n.Life) != nil
		}
		m.fsm.Show(view)
		m.viewChanged()
	}
	m.Go(func(ctx context.Context) { follower.Follow(ctx, m.addresses.Members, show) })
}

// startSalvage begins to renew the lease once a member has sent its state. It waits for that, because groups that
// nobody watches or could stop must not stay under a lease. The repository volume is left alone, because the record of
// what this node has seen there is in the state directory.
func (m *member) startSalvage() {
	m.Go(func(ctx context.Context) {
		m.Await(ctx, 1)
		m.watchdog.Start()
		salvage.HandOver(ctx, m.Member, operate.Unattended{Operations: m.operations}, m.opt.salvaging.why)
	})
}

// mayStart reports whether this node may start a group now and, if it is no use waiting, why not.
func (m *member) mayStart(view *state.State) (ready bool, why string) {
	if m.opt.salvaging != nil {
		return false, "the state directory of node " + m.Name() + " is damaged"
	}
	if ready, why = m.fencing.MayWrite(view); why != "" {
		why = "node " + m.Name() + " is not registered with its disks: " + why
	}
	return ready, why
}
