package agent

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/mirrors"
)

// openMirrors wires up package mirrors.
func (m *member) openMirrors() { m.mirrors = mirrors.New(m.Member, m.opt.Executors) }
