package daemon

import "github.com/holdfast-ha/holdfast/pkg/daemon/admin/locks"

// openLocks wires up package locks.
func (m *member) openLocks() { m.locks = locks.New(m.Member, locks.Needs{Board: m.shown}) }
