package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Handling of networks that have several interfaces.

// InterfaceChanged handles the failure or return of one interface: it records an event, and moves the addresses that
// must leave the interface.
func (gs *Groups) InterfaceChanged(network, name, failed string, at lease.Instant) {
	gs.Shared.StatusChanged()
	if failed == "" {
		gs.Log().Info("interface", "network", network, "interface", name, "up", true)
		gs.Note(state.Note{Event: state.EventJoinInterface, Node: gs.Name(),
			Sentence: fmt.Sprintf("interface %s of node %s on network %s works again", name, gs.Name(), network)})
	} else {
		gs.Log().Warn("interface", "network", network, "interface", name, "up", false, "why", failed)
		gs.Note(state.Note{Event: state.EventFailInterface, Node: gs.Name(),
			Sentence: fmt.Sprintf("interface %s of node %s on network %s has failed: %s", name, gs.Name(), network, failed)})
	}
	for _, g := range gs.groups {
		if g.Known.Started != 0 || g.Job == resources.JobStart {
			g.SwapSince = max(at, 1)
		}
	}
	gs.swapPersistent(network, at)
}

// swapPause is the interval between attempts to move an address.
const swapPause = time.Second

// ReconcileSwaps moves the addresses of running groups off failed interfaces. This is a local action and needs no
// permission: only addresses that this node holds are moved, under the same lease and generation. A group has one
// action at a time: a start or stop in progress goes first, and a stop finds the address wherever it is.
func (gs *Groups) ReconcileSwaps(view *state.State, now lease.Instant) {
	for name, g := range gs.all {
		if g.SwapSince != 0 && g.Extending { // that may take minutes, during which the address is down
			gs.cancelJob(name)
		}
		if g.SwapSince == 0 || g.Job != "" || now < g.swapAt {
			continue
		}
		i := view.Instance(name, gs.Name())
		if !i.Held || g.Known.Started == 0 || g.Known.Started != i.Generation || g.Known.Leaving || suspended(view, name) ||
			gs.needs.Watchdog.LeaseEnds(now, 0) {
			if g.Known.Started == 0 {
				g.SwapSince = 0
			}
			continue
		}
		gs.beginSwap(view, name, g, now)
	}
	gs.Losses.Reconcile(view, now) // after the swaps: an address that leaves its interface is not lost
}

func (gs *Groups) beginSwap(view *state.State, name string, g *Group, now lease.Instant) {
	t, err := gs.needs.Worker.Target(view.Definition, name, g.Known.Started)
	if err != nil {
		g.SwapSince = 0
		return
	}
	var list []executor.Resource
	for _, r := range t.Resources {
		if _, ok := gs.needs.Executors[r.Kind].(executor.Mover); ok && r.IP != nil {
			list = append(list, r)
		}
	}
	since := g.SwapSince
	g.SwapSince = 0
	if len(list) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(gs.Context())
	g.Job, g.Cancel, g.jobBegan = resources.JobChange, cancel, now
	silent := g.hush()
	gs.Go(func(context.Context) {
		defer cancel()
		silent()
		ctx := executor.WithGeneration(ctx, t.Generation)
		stuck := make([]string, len(list))
		var wg sync.WaitGroup
		for i, r := range list {
			wg.Go(func() {
				if !gs.swap(ctx, r, since) {
					stuck[i] = r.IP.Network
				}
			})
		}
		wg.Wait()
		gs.done(Finished{Group: name, Generation: t.Generation, Job: resources.JobChange, Status: executor.Running,
			stuck: slices.DeleteFunc(stuck, func(s string) bool { return s == "" })})
	})
}

// swap moves one address away from a failed interface, if it is on one. It reports false when it should be tried again.
func (gs *Groups) swap(ctx context.Context, r executor.Resource, since lease.Instant) bool {
	ctx, cancel := iostall.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := gs.needs.Worker.Blocked(r); err != nil {
		return false
	}
	moved, err := gs.needs.Executors[r.Kind].(executor.Mover).Relocate(ctx, r)
	what := fmt.Sprintf("address %s (%s)", r.Name, r.IP.Address)
	if r.Group != "" {
		what += " of group " + r.Group
	}
	switch {
	case errors.Is(err, context.Canceled):
		return true
	case err != nil:
		gs.Log().Warn("cannot move an address to another interface of this node", "address", r.IP.Address, "error", err)
		return false
	case !moved.Moved:
		return true
	}
	took := gs.Now().Sub(since).Round(time.Millisecond)
	from := cmp.Or(moved.From, "an interface that has lost it")
	gs.Log().Info("swap_adapter", "address", r.IP.Address, "group", r.Group, "from", from, "to", moved.To, "took", took, "why", moved.Why)
	gs.Note(
		state.Note{Event: state.EventSwapAdapter, Node: gs.Name(), Group: r.Group,
			Sentence: fmt.Sprintf("%s leaves %s for %s on node %s: %s", what, from, moved.To, gs.Name(), moved.Why)},
		state.Note{Event: state.EventSwapAdapterComplete, Node: gs.Name(), Group: r.Group,
			Sentence: fmt.Sprintf("%s is on %s of node %s, %d ms after the failure was seen", what, moved.To, gs.Name(), took.Milliseconds())})
	return true
}

// swapPersistent moves this node's persistent addresses away from failed interfaces. That needs no lease, because no
// other node ever has them.
func (gs *Groups) swapPersistent(network string, at lease.Instant) {
	view := gs.View()
	if view.Definition == nil {
		return
	}
	list, err := resources.PersistentIPsOf(view.Definition, gs.Name())
	if err != nil {
		return
	}
	for _, r := range list {
		if _, ok := gs.needs.Executors[r.Kind].(executor.Mover); !ok || r.IP.Network != network {
			continue
		}
		r = gs.needs.Worker.WithFailed(r)
		gs.Go(func(context.Context) { gs.swap(gs.Context(), r, at) })
	}
}
