package agent

import "github.com/holdfast-ha/holdfast/pkg/agent/readiness"

// startReadiness wires the package readiness, and begins its checks.
func startReadiness(m *member) {
	readiness.New(m.Member, readiness.Needs{Executors: m.opt.Executors, AIX: m.opt.Node.OnAIX(),
		FoundRunning: m.groups.Losses.FoundRunning}).Start()
}
