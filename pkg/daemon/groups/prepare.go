package groups

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Preparing for groups that may come here. Slow, read-only work of a start (such as checking that the service address
// is free) is done while the proof of the old node's death, or this node's own arming and grant, is still pending. It
// is not a step of the acquisition: executors guarantee that Prepare has no effect, so it needs no lease.

// occasion is the reason why a group may come here. The node prepares once for each occasion.
type occasion struct {
	generation  uint64 // of an Acquire for this node, or else:
	node        string // the silent node that holds the group
	incarnation uint64
}

const prepareLimit = 2 * time.Second

// Prepare finds groups that are on their way here, or may soon be. Call it only from the loop goroutine.
func (gs *Groups) Prepare(view *state.State) {
	if view.Definition == nil {
		return
	}
	for _, name := range view.GroupNames() {
		why := gs.occasionOf(view, name)
		if why == (occasion{}) {
			continue
		}
		g := gs.Get(name)
		if g.prepared == why || g.Job != "" {
			continue
		}
		g.prepared = why
		t, err := gs.needs.Worker.Target(view.Definition, name, 0)
		if err != nil {
			continue // the start will report the error
		}
		for _, r := range t.Resources {
			if p, ok := gs.needs.Executors[r.Kind].(executor.Preparer); ok {
				gs.Go(func(context.Context) {
					ctx, cancel := context.WithTimeout(gs.Context(), prepareLimit)
					defer cancel()
					p.Prepare(ctx, r)
				})
			}
		}
	}
}

// occasionOf returns why the group may start here soon, or the zero occasion if it will not.
func (gs *Groups) occasionOf(view *state.State, group string) occasion {
	if i := view.Instance(group, gs.Name()); i.Held {
		if i.State == state.Acquiring {
			return occasion{generation: i.Generation}
		}
		return occasion{}
	}
	g := view.Definition.Group(group)
	if g == nil || !g.Has(gs.Name()) {
		return occasion{}
	}
	for _, node := range g.Nodes {
		i, n := view.Instance(group, node), view.Node(node)
		if i.Held && n != nil && n.Lost != nil && n.Dead == nil && n.Incarnation == i.Incarnation {
			return occasion{node: node, incarnation: n.Incarnation}
		}
	}
	return occasion{}
}
