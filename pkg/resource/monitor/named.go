package monitor

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Names reports whether one of the process monitors names the program of a process.
func Names(monitors []cluster.ApplicationMonitor, pid int) bool {
	var names []string
	for _, m := range monitors {
		names = append(names, m.Processes...)
	}
	if len(names) == 0 {
		return false
	}
	p, ok := processOf(pid)
	return ok && slices.ContainsFunc(names, p.is)
}

// Filed returns the processes that the monitors' PID files name, whoever has started them. The time says when the file
// was written, and is zero unless that was certainly on this machine and in this boot.
func Filed(ctx context.Context, monitors []cluster.ApplicationMonitor) map[int]time.Time {
	filed := map[int]time.Time{}
	for _, m := range monitors {
		if m.Type != TypeProcess || m.PIDFile == "" {
			continue
		}
		info, err := os.Stat(m.PIDFile)
		if err != nil {
			continue
		}
		if found, _, unknown := match(ctx, Config{}, &m, Older); len(found) == 1 && !unknown {
			if filed[found[0].pid] = (time.Time{}); on().ofThisBoot(m.PIDFile) {
				filed[found[0].pid] = info.ModTime()
			}
		}
	}
	return filed
}
