package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/fencing"
)

// Fencer switches nodes off. *fence.Fencer implements it.
type Fencer = fencing.Fencer

// openFencing wires up package fencing.
func (m *member) openFencing() {
	m.fencing = fencing.New(m.Member, fencing.Needs{Fencer: m.opt.Fencer, Runner: m.opt.Runner, Metrics: m.opt.Metrics,
		Watchdog: m.watchdog, Groups: &m.groups})
}
