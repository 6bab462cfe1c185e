package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/standby"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// newStandbys wires up package standby.
func newStandbys(m *member) (*standby.Standbys, error) {
	return standby.New(m.Member, standby.Needs{Executors: m.opt.Executors, Runner: m.opt.Runner, Strays: strays{m}})
}

// strays implements standby.Strays.
type strays struct{ m *member }

func (s strays) FoundRunning(r executor.Resource, detail string, seen lease.Instant) {
	s.m.groups.Losses.FoundRunning(r, detail, seen)
}

// resetIfFrozen resets this node if it must release its groups and cannot, because a mirrored disk holds its I/O. Only
// a commit would thaw the disk, and a node without a lease or a network can make none.
func resetIfFrozen(m *member, now lease.Instant) {
	if !m.watchdog.LeaseEnds(now, 0) && !m.watchdog.CutOff() {
		return
	}
	if why := m.standbys.Frozen(); why != "" {
		m.watchdog.Reset("it must release its groups, but " + why)
	}
}
