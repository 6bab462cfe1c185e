package agent

import "github.com/holdfast-ha/holdfast/pkg/agent/locks"

// openLocks wires the package locks.
func (m *member) openLocks() { m.locks = locks.New(m.Member, locks.Needs{Board: m.shown}) }
