package agent

import "github.com/holdfast-ha/holdfast/pkg/agent/readiness"

// newReadiness wires the package readiness.
func newReadiness(m *member) *readiness.Readiness {
	needs := readiness.Needs{Executors: m.opt.Executors, AIX: m.opt.Node.OnAIX(), FoundRunning: m.groups.Losses.FoundRunning}
	if !needs.AIX {
		needs.Disks = readiness.SystemDisks()
	}
	return readiness.New(m.Member, needs)
}
