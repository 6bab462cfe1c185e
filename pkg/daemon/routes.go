package daemon

import (
	"context"
	"slices"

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
	return sideBySide(ctx, steps, m.evidence.LookBefore, m.routes.LookBefore)
}

// lookBeforePreference does the same for a move that nobody has asked for.
func (m *member) lookBeforePreference(ctx context.Context, groups map[string][]string) concern.Board {
	return sideBySide(ctx, groups, m.evidence.LossesOfStop, m.routes.Look)
}

func sideBySide[Q any](ctx context.Context, q Q, first, second func(context.Context, Q) concern.Board) concern.Board {
	later := make(chan concern.Board, 1)
	go func() { later <- second(ctx, q) }()
	return slices.Concat(first(ctx, q), <-later)
}
