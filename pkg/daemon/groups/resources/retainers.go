package resources

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A release fails, after the service has stopped, if another mount namespace keeps the group's file system. So the holder
// looks for that while the service runs, and again before each planned move.
//
// An application's own container ends with it, but its engine hides whose it is. So a namespace counts as an
// application's if it is from before the last start here, or from soon after.

const (
	retainersSource = "retainers"
	rpcRetainers    = "retainers"

	// Of Ticks after a start. An engine may need long to start a container that asks for the disk, whereas few
	// applications are given a whole tree.
	ownIfNamed, ownIfIncidental = 60 * 100, 1 * 100
	// retainerStays tells a container from a command that passes.
	retainerStays = 300 * time.Millisecond
)

// retainers is what a Worker knows of other namespaces.
type retainers struct {
	lastStart atomic.Uint64 // the Ticks at the end of an application's last start, or at the daemon's start

	mu    sync.Mutex
	known map[executor.Retainer]bool // a later start does not make these an application's
}

// CannotLeave has the holders look now whether their groups could be released. groups is indexed by node.
func (wk *Worker) CannotLeave(ctx context.Context, groups map[string][]string) (found concern.Board) {
	ctx, cancel := context.WithTimeout(ctx, advice.LookLimit)
	defer cancel()
	view := wk.View()
	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(groups)), func(node string) bool {
		return !view.Node(node).Alive() || !slices.ContainsFunc(groups[node], func(group string) bool {
			g := view.Definition.Group(group)
			return g != nil && (len(g.FileSystems) > 0 || g.AllFileSystems) && view.Instance(group, node).Held
		})
	})
	answers, _ := member.AskAll[concern.Board](ctx, wk.Member, nodes, rpcRetainers, struct{}{}) // a guess holds nothing back
	for _, node := range nodes {
		found = append(found, answers[node]...)
	}
	return found
}

func (wk *Worker) serveRetainers(ctx context.Context, _ string, _ struct{}) (found concern.Board, _ error) {
	for _, c := range wk.raiseRetainers(ctx) {
		found = append(found, concern.Raised{Node: wk.Name(), Concern: c})
	}
	return found, nil
}

// raiseRetainers reports the groups that other namespaces keep on this node.
func (wk *Worker) raiseRetainers(ctx context.Context) (list []concern.Concern) {
	wk.retainers.mu.Lock()
	defer wk.retainers.mu.Unlock()
	found := wk.foreignRetainers(ctx)
	if slices.ContainsFunc(slices.Collect(maps.Keys(found)), func(r executor.Retainer) bool { return !wk.retainers.known[r] }) {
		_ = sleep.For(ctx, retainerStays) // the next look ends at once too
		again := wk.foreignRetainers(ctx)
		maps.DeleteFunc(found, func(r executor.Retainer, _ string) bool { return again[r] == "" })
	}
	wk.retainers.known = map[executor.Retainer]bool{}
	for _, r := range slices.SortedFunc(maps.Keys(found), func(a, b executor.Retainer) int {
		return cmp.Or(cmp.Compare(a.PID, b.PID), cmp.Compare(a.Mount, b.Mount))
	}) {
		wk.retainers.known[r] = true
		if !slices.ContainsFunc(list, func(c concern.Concern) bool { return c.Group == found[r] }) {
			list = append(list, concern.Of(problem.CannotLeave.About(found[r]).In(found[r]).On(wk.Name()).
				WithNumber("process", r.PID).With("program", r.Program).With("mount", r.Mount)))
		}
	}
	wk.Concerns.Raise(retainersSource, list)
	return list
}

// foreignRetainers returns the namespaces that are no application's, each with the group that it keeps here.
func (wk *Worker) foreignRetainers(ctx context.Context) map[executor.Retainer]string {
	ctx, cancel := iostall.WithTimeout(ctx, ProbeLimit)
	defer cancel()
	view, found := wk.View(), map[executor.Retainer]string{}
	var apps []executor.Resource
	busy := false
	for _, group := range view.GroupNames() {
		i := view.Instance(group, wk.Name())
		if !i.Held {
			continue
		}
		busy = busy || i.State == state.Acquiring
		t, _ := wk.Target(view.Definition, group, 0) // verify reports a definition that does not fit this node
		for _, r := range t.Resources {
			if x, ok := wk.needs.Executors[r.Kind].(executor.Retained); ok && i.State == state.Online {
				for _, by := range x.Retainers(ctx, r) {
					found[by] = group
				}
			} else if r.App != nil {
				apps = append(apps, r)
			}
		}
	}
	maps.DeleteFunc(found, func(by executor.Retainer, _ string) bool {
		own := uint64(ownIfNamed)
		if by.Incidental {
			own = ownIfIncidental
		}
		return !wk.retainers.known[by] && len(apps) > 0 && (busy || by.Started < wk.retainers.lastStart.Load()+own ||
			slices.ContainsFunc(apps, func(app executor.Resource) bool { return wk.owns(ctx, app)(by.PID) }))
	})
	return found
}
