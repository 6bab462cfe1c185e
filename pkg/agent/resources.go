package agent

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/agent/scripts"
)

// openWorker wires the package resources.
func (m *member) openWorker() {
	m.worker = resources.New(m.Member, resources.Needs{Executors: m.opt.Executors, Runner: m.opt.Runner, Tombstones: m.tombstones, Metrics: m.opt.Metrics,
		Acquired: m.addressAcquired, Releasing: m.addressReleasing, FailedInterfaces: func() []string { return m.nics.Get().Failed },
		HeldElsewhere: func(ctx context.Context, group string) string {
			if why := m.heldByGlass(ctx.Done(), group); why != "" || m.readiness == nil { // a break-glass start has no readiness
				return why
			}
			return m.readiness.MountedElsewhere(ctx, group)
		},
		CommandsEnded: func(group string) error { return m.scripts.Ended(group) },
		CommandsBlocked: func(group string) error {
			if m.scripts == nil { // a break-glass start runs none
				return nil
			}
			return m.opt.Runner.Blocked(scripts.Scope(group))
		}})
}
