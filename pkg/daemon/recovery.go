package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/recovery"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// openRecovery wires up package recovery.
func (m *member) openRecovery() (err error) {
	m.recovery, err = recovery.New(m.Member, recovery.Needs{StateDir: m.opt.Node.StateDir, MachineID: machineID(),
		ClusterID: m.id.ClusterUUID, RaftID: m.id.RaftID, Clock: m.opt.Clock, Addresses: m.opt.ownAddresses,
		Daemon: recovering{m}, Links: &m.links, Volume: &m.volume, Fencing: m.fencing})
	return err
}

// recovering implements recovery.Daemon.
type recovering struct{ m *member }

func (r recovering) Fail(err error) { r.m.a.fail(err) }

func (r recovering) Others() []string {
	m := r.m
	others := slices.DeleteFunc(m.addresses.Members(), func(n string) bool { return n == m.Name() })
	if v := m.volume.Known(); v != nil {
		others = append(others, base.RepositoryPrefix+v.UUID)
	}
	return others
}

func (r recovering) KeepDefinition(name, description string, d *cluster.Definition, version uint64) error {
	return r.m.definitions.KeepSnapshot(name, description, "the cluster", d, version)
}

func (r recovering) Renew() { go r.m.a.renew(r.m) }

// renew starts a member anew on an empty log. To the deadman that is a restart of the daemon.
func (a *Agent) renew(m *member) {
	release, ok := a.Membership.Hold()
	if !ok {
		a.fail(errors.New("this node's log must be replaced while the node joins or leaves the cluster"))
		return
	}
	defer release()
	a.renewing.Lock()
	defer a.renewing.Unlock()
	if a.current() != m {
		return // the daemon ends, and the next one finds the same
	}
	a.stopMember()
	keptAt, err := m.raft.Renew()
	if err == nil {
		a.log.Warn("this node has set its log aside, and takes the cluster's", "kept", keptAt)
		err = a.begin(context.WithoutCancel(m.Context()), m.id, true, nil)
	}
	if err != nil {
		a.fail(err)
	}
}

// LeftBehind ends the boot too: the new epoch may have given this node's groups to others, and an incarnation that was
// declared dead never comes back. In deadman mode e the operator must reset the node.
func (r recovering) LeftBehind(why error) {
	if dm := r.m.watchdog.Deadman(); dm != nil && dm.Info().Mode == lease.ModeReset {
		r.m.watchdog.Reset(why.Error())
		return
	}
	r.Fail(why)
}

// Recover implements server.Membership.
func (a *Agent) Recover(ctx context.Context, who api.Caller, r api.Recover) (api.Reply, error) {
	m, err := a.configured()
	if err != nil {
		return api.Reply{}, err
	}
	release, ok := a.Membership.Hold()
	if !ok {
		return api.Reply{}, api.Errorf(api.CodeRefused, "this node is already joining or leaving the cluster")
	}
	defer release()
	if a.forced.id == r.ID { // Hold excludes other callers
		return a.awaitForced(ctx, m.Name(), a.forced.epoch)
	}
	f, err := m.recovery.Prepare(ctx, who, r)
	if err != nil {
		return api.Reply{}, err
	}
	return a.force(ctx, who, m, f, r)
}

// force stops this node's member, rewrites its log, and starts it again, alone.
func (a *Agent) force(ctx context.Context, who api.Caller, m *member, f *recovery.Forcing, r api.Recover) (api.Reply, error) {
	if err := f.Begin(who, r.ID); err != nil {
		return api.Reply{}, err
	}
	a.stopMember()
	err := f.Force()
	a.forced.id, a.forced.epoch = r.ID, f.Epoch
	// Whether or not it succeeded, the next member learns the outcome from the file and the log.
	if berr := a.begin(context.WithoutCancel(ctx), m.id, true, nil); berr != nil {
		a.fail(berr)
		return api.Reply{}, api.Errorf(api.CodeUncertain, "this node's daemon does not come back and ends: %v. The service manager starts it again; "+
			"clmgr query cluster then shows the epoch", errors.Join(err, berr))
	}
	if err != nil {
		return api.Reply{}, err
	}
	return a.awaitForced(ctx, m.Name(), f.Epoch)
}

// forceLead is how long to wait for this node to become the sole leader; its log may be long.
const forceLead = 20 * time.Second

// awaitForced waits until this node is the sole leader and the epoch has started.
func (a *Agent) awaitForced(ctx context.Context, node string, epoch uint64) (api.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, forceLead)
	defer cancel()
	for {
		if m := a.current(); m != nil {
			view := m.View()
			if led := m.leading(); led != nil && led.Ready() && view.Epoch >= epoch {
				return api.Reply{Index: view.Index, Sentence: fmt.Sprintf("epoch %d has begun, and node %s votes alone. The other nodes cannot take part if they come "+
					"back: for each, clmgr add token NODE here, and clmgr join cluster there", epoch, node)}, nil
			}
		}
		if sleep.For(ctx, 50*time.Millisecond) != nil {
			return api.Reply{}, api.Errorf(api.CodeUncertain, "the configuration was forced, but node %s does not lead yet. Look at: clmgr query cluster", node)
		}
	}
}
