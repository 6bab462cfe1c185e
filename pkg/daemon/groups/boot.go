package groups

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// BootStop is how long a new boot waits for running resources to stop before it introduces itself anyway, because an
// unknown node can take no group at all. Resources that remain are stopped later, and block only their own group.
const BootStop = 20 * time.Second

// bootCheckShows is how long the checks may take before the other nodes are told of the boot.
const bootCheckShows = 500 * time.Millisecond

// bootCheckHangs is how long they may take before the node asks to be tried last. The log may still count its earlier
// boot as a standby. An ordinary check ends sooner, and so changes no placement.
const bootCheckHangs = 3 * time.Second

// A Boot is the leader's answer to a node that has restarted.
type Boot struct {
	Definition  *cluster.Definition
	Generations map[string]uint64 // the newest of each group, for the tombstones
	Outside     []string          // groups that this boot runs UNMANAGED, and unclaimed ones: they are left alone
	// Survived means that the node joins again without a boot, after it has seen all groups stopped and disarmed.
	Survived bool
}

// StopEverything probes each group that the definition could give this node, stops it if it runs, and writes its
// tombstone. The groups are handled concurrently, so that none waits for another. It reports whether all were seen
// stopped. The groups in busy have other work in progress, so their state is unknown.
//
// After a lease that ran out, it only matters whether something runs that this boot has started. The log has freed those
// groups already, so the answer frees nothing. A monitor that cannot tell then holds up its own group, and not the node.
//
// Groups that this boot runs UNMANAGED keep running, even if the cluster has declared the node dead meanwhile, because
// that is how machines get patched. No other node can have such a group: the log shows it held here until there is
// proof that the machine itself has stopped, or the operator confirms it.
func (gs *Groups) StopEverything(ctx context.Context, h *Boot, busy []string) bool {
	ctx, cancel := iostall.WithTimeout(ctx, BootStop)
	defer cancel()
	var all atomic.Bool
	all.Store(len(busy) == 0)
	var wg sync.WaitGroup
	doubts := &bootDoubts{concerns: gs.Concerns, by: map[string]concern.Concern{}}
	slow := time.AfterFunc(bootCheckShows, func() {
		for _, c := range checksAtBoot(gs.View(), gs.Name(), h.Outside) {
			doubts.add(c)
		}
	})
	defer slow.Stop()
	hung := time.AfterFunc(bootCheckHangs, func() { doubts.add(quiet(problem.StandbyBoots.About(gs.Name()).On(gs.Name()))) })
	defer hung.Stop()
	slots := make(chan struct{}, resources.MaxAtOnce)
	for i := range h.Definition.ResourceGroups {
		g := &h.Definition.ResourceGroups[i]
		if !g.Has(gs.Name()) || slices.Contains(h.Outside, g.Name) || slices.Contains(busy, g.Name) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			if !gs.stopAtBoot(ctx, h, g.Name, doubts) && (!h.Survived || gs.needs.Starts.mayHave(g.Name)) {
				all.Store(false)
			}
		})
	}
	wg.Wait()
	return all.Load()
}

// ShowDelayedBoot tells the other nodes of a boot whose introduction still waits for a check that began before it. Call
// it only from the loop goroutine.
func (gs *Groups) ShowDelayedBoot(view *state.State, waited time.Duration) {
	var list []concern.Concern
	if waited >= bootCheckShows {
		list = checksAtBoot(view, gs.Name(), nil)
	}
	if waited >= bootCheckHangs {
		list = append(list, quiet(problem.StandbyBoots.About(gs.Name()).On(gs.Name())))
	}
	gs.Concerns.Raise(concern.BootSource, concern.Tidy(list))
}

// stopAtBoot does the work of StopEverything for one group.
func (gs *Groups) stopAtBoot(ctx context.Context, h *Boot, group string, doubts *bootDoubts) bool {
	t, err := gs.needs.Worker.Target(h.Definition, group, h.Generations[group])
	if err != nil {
		gs.Log().Error("cannot check a group", "group", group, "error", err)
		return false
	}
	t.Leftovers = gs.Changes.leftovers(gs.View(), group)
	if gs.needs.Worker.ProbeGroup(ctx, t).Status == executor.Stopped {
		return true
	}
	gs.Log().Warn("the group was running at boot; stopping it", "group", group)
	w := gs.needs.Worker.StopGroup(ctx, t)
	if w.Outcome != state.OutcomeReleased {
		gs.Log().Error("cannot stop what was running at boot", "group", group, "why", w.Sentence)
		doubts.add(gs.stopUnconfirmed(group, w.Sentence))
	}
	return w.Outcome == state.OutcomeReleased
}

// bootDoubts has a slow boot's concerns, one for each group and one for the node. They last until the log knows the boot.
type bootDoubts struct {
	concerns *member.Concerns
	mu       sync.Mutex
	by       map[string]concern.Concern
}

// checksAtBoot names all groups that the log still gives the node, because one slow check holds up the word on each.
func checksAtBoot(view *state.State, node string, outside []string) (list []concern.Concern) {
	for _, group := range view.GroupNames() {
		if view.Instance(group, node).Held && !slices.Contains(outside, group) {
			list = append(list, quiet(problem.CheckedAtBoot.About(group).In(group).On(node)))
		}
	}
	return list
}

// quiet returns a concern that writes no event, because a slow monitor is no reason to notify anybody.
func quiet(why problem.Cause) concern.Concern {
	c := concern.Of(why)
	c.Quiet = true
	return c
}

// add keeps a failure that is known already.
func (d *bootDoubts) add(c concern.Concern) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.by[c.Group]; known && c.Quiet {
		return
	}
	d.by[c.Group] = c
	d.concerns.Raise(concern.BootSource, concern.Tidy(slices.Collect(maps.Values(d.by))))
}
