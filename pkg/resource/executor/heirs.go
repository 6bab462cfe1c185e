package executor

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// On AIX the only marker of an application's processes is in their environment, and `su -` clears that. A daemon that
// has appeared during a start and uses the group's file systems is presumed to be the application's. It may as well be
// somebody's backup. So it is never killed, and neither its life nor its death says anything about the application. It
// only describes the application for comparisons with a standby.

// maxHeirs keeps a record small. A database's first processes are the ones that last.
const maxHeirs = 256

// An Heir is a process that has presumably lost its markers on the way from a start script.
type Heir struct {
	PID     int    `json:"pid"`
	Started uint64 `json:"started"` // in Ticks
	Program string `json:"program"` // its fingerprint
}

// Heirs lists the daemons without an owner that were started since then, and are among the disks' users. Root's are
// left out, because a script needs no su for them. It calls users only if there are candidates.
func (r *Runner) Heirs(since uint64, users func() []int) (heirs []Heir) {
	if !host.OnAIX() {
		return nil
	}
	table, _ := on().table(nil) // without it, nothing is presumed
	daemons := slices.DeleteFunc(table, func(p listed) bool {
		return p.started < since || !on().abandoned(p.parent) || p.fingerprint() == "" || p.user == "0" || p.user == "root"
	})
	if len(daemons) == 0 {
		return nil
	}
	marked, err := r.census.marked(search{})
	if daemons = slices.DeleteFunc(daemons, func(p listed) bool {
		return slices.Contains(marked, p.pid) || r.adopted.scopeOf(p.pid) != ""
	}); err != nil || len(daemons) == 0 {
		return nil
	}
	using := users()
	for _, p := range daemons {
		if slices.Contains(using, p.pid) && len(heirs) < maxHeirs {
			heirs = append(heirs, Heir{p.pid, p.started, p.fingerprint()})
		}
	}
	return heirs
}

// Presume makes Describe list the scope's heirs, for as long as they live.
func (r *Runner) Presume(s Scope, heirs []Heir) {
	var processes []listed
	for _, h := range heirs {
		processes = append(processes, listed{pid: h.PID, started: h.Started})
	}
	r.presumed.set(scopePath(s), processes)
}
