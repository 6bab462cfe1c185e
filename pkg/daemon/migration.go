package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/migration"
)

// openMigrations wires up package migration.
func (m *member) openMigrations() {
	m.migrations = migration.New(m.Member, migration.Needs{Watchdog: m.watchdog, Fencing: m.fencing})
}
