package fencing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Storage fence devices (SCSI-3 reservations): each node registers with its disks before its first start, and only
// there ("unfencing"). The leader takes a registration away when the node's lease has run out, and only then is the
// node's death proven by time (package leader).
//
// What must not happen: a machine that its hypervisor has paused, whose disks were taken from it, wakes up and
// registers again while a group runs on it. So:
//
//   - a node registers only while nothing of any group runs on it, and never while an earlier registration is not known to have ended;
//   - after that nothing starts before a grant that was asked for later. An incarnation whose disks were taken gets no more grants. So when
//     the pause lies before that grant, nothing starts; when it lies after it, there is no order left that could register again;
//   - a daemon that is started again under running groups registers nothing: it asks whether the node is registered.
//
// docs/design/0012-reservations.md has the rest.

// registrationRetry is the pause after a registration that failed.
const registrationRetry = 10 * time.Second

// registrationState tracks this node's disk registration. It is accessed only from the loop goroutine.
type registrationState struct {
	done    string        // the incarnation and devices registered; empty if not known to be registered
	at      lease.Instant // when it registered
	why     string        // the last attempt's error; empty if none
	busy    bool
	retryAt lease.Instant
}

// registrationEnd is the result of an attempt to register.
type registrationEnd struct {
	about string
	err   error
}

// registrar is a fencer that can register this node with its disks, or switch another node on.
type registrar interface {
	Asker
	On(ctx context.Context, d *cluster.FenceDevice, node string) error
}

// registration identifies what this node must be registered for, or returns "" if it has no such device.
func (fe *Fencing) registration(view *state.State) string {
	devices := view.Definition.StorageFencesOf(fe.Name())
	if len(devices) == 0 {
		return ""
	}
	text, err := json.Marshal(devices)
	if err != nil {
		return "?"
	}
	return fmt.Sprintf("%d %s", fe.Shared.Incarnation, text)
}

// ReconcileRegistration registers this node with its disks, once in each incarnation, as soon as nothing runs here.
func (fe *Fencing) ReconcileRegistration(view *state.State, now lease.Instant) {
	u := &fe.registered
	grant, requested, soft := fe.needs.Watchdog.Lease()
	if view.Definition == nil {
		return
	}
	about := fe.registration(view)
	if about == "" {
		*u = registrationState{busy: u.busy}
		return
	}
	if now.Sub(requested) >= soft {
		u.done = "" // the disks may have been taken away; check again once there is a lease
		return
	}
	self := view.Node(fe.Name())
	if u.busy || u.done == about || now < u.retryAt || !self.Alive() || self.Incarnation != fe.Shared.Incarnation ||
		!nodeplan.CaughtUp(view, grant) {
		return
	}
	idle, known := fe.needs.Groups.NothingRuns(view)
	if !known {
		return
	}
	u.busy = true
	var devices []cluster.FenceDevice
	for _, d := range view.Definition.StorageFencesOf(fe.Name()) {
		devices = append(devices, *d)
	}
	fe.Go(func(ctx context.Context) {
		err := Register(ctx, fe.needs.Fencer, fe.needs.Runner, fe.Name(), devices, idle)
		fe.OnLoop(func() { fe.gotRegistration(registrationEnd{about, err}) })
	})
}

// Register registers this node with its disks or, if groups are running, only checks that it is registered.
func Register(ctx context.Context, fencer Fencer, runner *executor.Runner, own string, devices []cluster.FenceDevice, idle bool) error {
	f, ok := fencer.(registrar)
	if !ok {
		return errors.New("this daemon cannot register the node with its shared disks")
	}
	for i := range devices {
		d := &devices[i]
		if err := registeringStill(runner, d); err != nil {
			return err
		}
		if idle {
			if err := f.On(ctx, d, own); err != nil {
				return err
			}
		}
		power, err := f.Check(ctx, d, own)
		if err == nil && power != fenceagent.On {
			err = fmt.Errorf("device %s reports that node %s is not registered with its disks", d.Name, own)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayFenceDisks returns an error unless this node is registered with its disks.
func (fe *Fencing) mayFenceDisks(ctx context.Context) error {
	f, ok := fe.needs.Fencer.(Asker)
	devices := fe.View().Definition.StorageFencesOf(fe.Name())
	if !ok || len(devices) == 0 {
		return fmt.Errorf("node %s leads but has no fence device with STORAGE=yes, so it cannot take disks from another node", fe.Name())
	}
	for _, d := range devices {
		power, err := f.Check(ctx, d, fe.Name())
		if err != nil {
			return err
		}
		if power != fenceagent.On {
			return fmt.Errorf("node %s leads, but device %s reports that this node is not registered with the disks", fe.Name(), d.Name)
		}
	}
	return nil
}

// registeringStill returns an error if this node may still be carrying out an earlier order to the device.
func registeringStill(runner *executor.Runner, d *cluster.FenceDevice) error {
	if runner == nil {
		return nil // an incomplete member, in a test
	}
	if slices.ContainsFunc(runner.Unfinished(fenceagent.ScopeOf(d)), func(r executor.Record) bool { return r.Op == "on" }) {
		return fmt.Errorf("an earlier registration by device %s is still running", d.Name)
	}
	return runner.Blocked(fenceagent.ScopeOf(d))
}

func (fe *Fencing) gotRegistration(e registrationEnd) {
	u, now := &fe.registered, fe.Now()
	u.busy = false
	fe.Shared.StatusChanged()
	if e.err != nil {
		u.why, u.retryAt = phrase.OneLine(e.err.Error()), now.Add(registrationRetry)
		fe.Log().Error("this node starts no groups, because it is not registered with its disks", "error", e.err)
		return
	}
	if view := fe.View(); view.Definition != nil && e.about == fe.registration(view) {
		u.done, u.at, u.why = e.about, now, ""
		fe.Log().Info("this node is registered with its shared disks")
	}
}

// MayWrite reports whether the disks allow a group to start here or, if it cannot start, why. If ready is false and why
// is empty, the caller waits.
func (fe *Fencing) MayWrite(view *state.State) (ready bool, why string) {
	about := fe.registration(view)
	switch {
	case about == "":
		return true, ""
	case fe.registered.done != about:
		return false, fe.registered.why
	case !fe.grantedSince(fe.registered.at):
		fe.needs.Watchdog.AskForGrant()
		return false, ""
	}
	return true, ""
}

// grantedSince reports whether this node has a grant that it requested after the given time.
func (fe *Fencing) grantedSince(at lease.Instant) bool {
	_, requested, _ := fe.needs.Watchdog.Lease()
	return requested > at
}
