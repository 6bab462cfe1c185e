package executor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Tracing processes that escape.
//
// Many start scripts begin with `su - USER -c`, which opens a login session. On a machine with logind, pam_systemd
// moves the processes from our cgroup into the session's, and su clears the environment, including our marker. The
// timer slack survives all this: "the timer slack values are inherited by a child created by fork(2)" and "preserved
// across execve(2)" (PR_SET_TIMERSLACK(2const)), and only the process itself sets it. So each application gets its own
// slack, a few microseconds below the usual 50, and any process with that slack descends from the application's start
// script.
//
// The assigned slacks are stored in a file, for a later daemon. Where the kernel does not show other processes' slack
// (before Linux 4.6, and on other systems), only monitors can see escaped processes.

// traceVariable passes the slack to startNormally, and shows it to anyone who inspects a start script's environment.
const traceVariable = "HOLDFAST_TIMER_SLACK"

// assignedSlacks are those in the files of this boot.
type assignedSlacks struct {
	mu    sync.Mutex        // held while one is chosen, so that two applications that start at once do not choose the same
	files map[uint64]string // nil until they are read
}

// Trace makes the processes that a start in the scope leaves behind identifiable wherever they go. Add its result to
// the environment of the start command.
func (r *Runner) Trace(s Scope) []string {
	key := scopePath(s)
	slack := r.traceOf(key)
	if slack == 0 {
		var err error
		if slack, err = r.assignSlack(key); err != nil {
			if !errors.Is(err, ErrNotSupported) {
				r.log.Warn("processes that leave the cgroup of their application can be found by monitors only", "scope", s.String(), "cause", err.Error())
			}
			return nil
		}
	}
	return []string{fmt.Sprintf("%s=%d", traceVariable, slack)}
}

// assignSlack gives a scope a slack that is neither in use nor assigned.
func (r *Runner) assignSlack(key string) (uint64, error) {
	inUse, err := r.census.slacks.Fresh(on().slacks)
	if err != nil {
		return 0, err
	}
	r.slacks.mu.Lock()
	defer r.slacks.mu.Unlock()
	if slack := r.traceOf(key); slack != 0 {
		return slack, nil
	}
	assigned := r.traces()
	slack, err := on().freeSlack(func(slack uint64) bool { return inUse[slack] != nil || assigned[slack] != "" })
	if err == nil {
		err = r.saveTrace(key, slack)
	}
	if err == nil {
		assigned[slack] = r.traceFile(key)
	}
	return slack, err
}

func (r *Runner) traceFile(key string) string {
	return filepath.Join(r.o.Dir, "traces", strings.ReplaceAll(key, "/", "@"))
}

func (r *Runner) saveTrace(key string, slack uint64) error {
	path := r.traceFile(key)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return durable.Replace(path, fmt.Appendf(nil, "%d %s\n", slack, r.o.BootID))
}

// traceOf returns the slack of a scope in this boot, or 0.
func (r *Runner) traceOf(key string) uint64 { return r.readTrace(r.traceFile(key)) }

// readTrace reads one file. It ignores a file from another boot, or one that a crash has emptied.
func (r *Runner) readTrace(path string) uint64 {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	var slack uint64
	var boot string
	if n, _ := fmt.Sscan(string(text), &slack, &boot); n != 2 || boot != r.o.BootID {
		return 0
	}
	return slack
}

// traces returns the file of each assigned slack. The caller holds their lock.
func (r *Runner) traces() map[uint64]string {
	if r.slacks.files == nil {
		r.slacks.files = map[uint64]string{}
		files, _ := filepath.Glob(filepath.Join(r.o.Dir, "traces", "*"))
		for _, f := range files {
			if slack := r.readTrace(f); slack != 0 {
				r.slacks.files[slack] = f
			}
		}
	}
	return r.slacks.files
}

// followed lists the processes that have the trace of the marker's scope. It returns none unless the marker names a
// kept scope.
func (r *Runner) followed(marker search) ([]int, error) {
	key, ok := strings.CutPrefix(marker.prefix, r.instance+"/")
	key, _, kept := strings.Cut(key, "/"+keptPlace+"/")
	if !ok || !kept {
		return nil, nil
	}
	slack := r.traceOf(key)
	if slack == 0 {
		return r.adopted.living(key)
	}
	return r.census.withSlack(marker, slack)
}

// An Owner classifies a process by the markers that this product's daemons give to the processes they start.
type Owner int

// The owners.
const (
	Nobody Owner = iota // belongs to no application known here
	Own
	Other // belongs to another application, or to a running command
	// Older has no owner and predates the application's start. But the start left no process, so the script may have
	// found it already running.
	Older
)

// An Attributor is an Executor of applications that can determine the owner of a process, given its start time in
// Ticks. Nobody means that it may have been started for the application.
type Attributor interface {
	Attribute(ctx context.Context, r Resource, pid int, started uint64) Owner
	// Living lists the application's own processes.
	Living(r Resource) []int
}

// OwnerOf says whether a process belongs to the application of the scope, or to another.
func (r *Runner) OwnerOf(s Scope, pid int) Owner {
	if key := r.adopted.scopeOf(pid); key == scopePath(s) {
		return Own
	} else if key != "" {
		return Other
	}
	own := r.markerPrefix(s, keptPlace)
	switch group := on().cgroupOf(pid) + "/"; {
	case strings.Contains(group, "/"+own):
		return Own
	case strings.Contains(group, "/"+r.instance+"/") && isDetached(group):
		return Nobody
	case strings.Contains(group, "/"+r.instance+"/"):
		return Other
	}
	switch marker := on().markOf(pid); {
	case strings.HasPrefix(marker, own):
		return Own
	case marker != "" && !isDetached(marker):
		return Other
	}
	slack := on().slackOf(pid)
	if slack == 0 {
		return Nobody
	}
	r.slacks.mu.Lock()
	defer r.slacks.mu.Unlock()
	switch r.traces()[slack] {
	case "":
		return Nobody
	case r.traceFile(scopePath(s)):
		return Own
	}
	return Other
}
