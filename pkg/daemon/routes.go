package daemon

import (
	"context"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/probeport"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/routes"
)

// openRoutes wires up package routes.
func (m *member) openRoutes() {
	m.ports = probeport.NewKeeper(m.opt.Runner)
	m.routes = routes.New(m.Member, routes.Needs{Executors: m.opt.Executors, Ports: m.ports, Connections: m.connections})
}

// lookBefore asks all that can speak against an operator's steps.
func (m *member) lookBefore(ctx context.Context, steps []concern.Step) concern.Board {
	return sideBySide(ctx, steps, m.evidence.LookBefore, m.routes.LookBefore, m.readiness.LookBefore, func(ctx context.Context, steps []concern.Step) concern.Board {
		leaving := map[string][]string{}
		for _, s := range steps {
			if s.Gives() {
				leaving[s.From] = append(leaving[s.From], s.Group)
			}
		}
		return m.worker.CannotLeave(ctx, leaving)
	})
}

// lookBeforePreference does the same for a move that nobody has asked for.
func (m *member) lookBeforePreference(ctx context.Context, groups map[string][]string) concern.Board {
	return sideBySide(ctx, groups, m.evidence.LossesOfStop, m.routes.Look, m.worker.CannotLeave)
}

func sideBySide[Q any](ctx context.Context, q Q, looks ...func(context.Context, Q) concern.Board) concern.Board {
	found := make([]concern.Board, len(looks))
	var all sync.WaitGroup
	for i, look := range looks {
		all.Go(func() { found[i] = look(ctx, q) })
	}
	all.Wait()
	return slices.Concat(found...)
}
