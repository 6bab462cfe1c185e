package executor

import (
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

func showsVitals() bool { return !host.OnAIX() }

func vitalsOf(pids []int) map[int]vitals {
	all := map[int]vitals{}
	for _, pid := range pids {
		if stat := proc.System.Stat(pid); stat.Alive && showsVitals() {
			all[pid] = vitals{parent: stat.Parent, handles: (stat.Caught|stat.Ignored)&(1<<(syscall.SIGTERM-1)) != 0, naps: proc.System.Naps(pid)}
		}
	}
	return all
}

// An effortMeter follows whether processes work.
type effortMeter struct {
	meter  proc.Meter
	worked time.Time
}

// idleFor returns for how long the processes have not been seen to work.
func (m *effortMeter) idleFor(pids []int) time.Duration {
	if works := showsVitals() && m.meter.Works(pids); works || m.worked.IsZero() {
		m.worked = time.Now()
		m.meter.Restart()
	}
	return time.Since(m.worked)
}
