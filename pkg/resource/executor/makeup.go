package executor

import (
	"context"
	"time"
)

// A Describer is an Executor of applications that knows what one consists of on this node.
type Describer interface {
	// Describe changes nothing. Its answer holds for as long as the application is not started again.
	Describe(ctx context.Context, r Resource) (Makeup, error)
}

// A Makeup is what an application consists of. All paths are absolute, and may be missing.
type Makeup struct {
	// Processes lists its processes at the time of the call, or a moment before.
	Processes func() []int `json:"-"`
	// Names is not used.
	Names []string
	// Programs must exist for a start. Settings are the files and directories that configure it.
	Programs, Settings []string
	// Made are the directories that a start makes by itself, and Places those without which it fails.
	Made, Places []string
	// Variables are those that the commands of its start may get from the service manager.
	Variables []string
	// CommandLine is that of its next start, if the service manager has one. Blanks join its words.
	CommandLine string
	// Started is when the start began that opened Read and Written. It is zero if no start was watched.
	Started       time.Time
	Read, Written []string
	// Starting means that the start is still being watched, so that these may grow. Partly means that it may
	// have opened more.
	Starting, Partly bool
}

// oneRound lets a caller that goes through many applications read all processes only once.
const oneRound = time.Second

// Describe returns the makeup of an application that the runner has started.
func (r *Runner) Describe(s Scope) Makeup {
	m := Makeup{Processes: func() []int {
		// The cgroups are not enough, because su moves its command into a login session.
		pids, _ := r.members(search{prefix: r.markerPrefix(s, keptPlace), age: oneRound}, r.scopeCgroups(s)) // the next call tries again
		heirs, _ := r.presumed.living(scopePath(s))
		return append(pids, heirs...)
	}}
	if start, found, _ := r.starts.Load(scopePath(s)); found { // one that cannot be read counts as not watched
		m.AddStart(start)
	}
	return m
}

// ProcessesIn lists the processes in a cgroup and below it. It returns none if the cgroup cannot be read.
func ProcessesIn(cgroup string) []int {
	pids, _ := cgroupProcesses(cgroup)
	return pids
}
