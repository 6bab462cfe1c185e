package executor

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// escape makes a name safe for a path component and for a marker. Distinct names stay distinct.
func escape(name string) string {
	var b strings.Builder
	for i := range len(name) {
		c := name[i]
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '_', c == '-':
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	s := b.String()
	if s == "" {
		return "%"
	}
	if len(s) > 100 {
		h := fnv.New64a()
		_, _ = h.Write([]byte(name))
		s = fmt.Sprintf("%s%%%016x", s[:80], h.Sum64())
	}
	return s
}

// scopePath returns the scope's path below the runner's cgroup, which is also part of its markers.
func scopePath(s Scope) string {
	return filepath.Join(escape(s.Group), escape(string(s.Kind))+"."+escape(s.Name))
}

// Kept processes (an application) and processes that end with their command (a stop script, a monitor) get different
// paths, so that a running monitor is not mistaken for its application.
const (
	keptPlace      = "app"
	transientPlace = "run"
	detachedPlace  = "left" // nobody looks for processes there
)

func (r *Runner) markerPrefix(s Scope, place string) string {
	return r.instance + "/" + scopePath(s) + "/" + place + "/"
}

// instanceName distinguishes agents that share a process table or a cgroup hierarchy. It is the same for a restarted
// agent, and different for another node, state directory or PID namespace.
func instanceName(dir, node string) (string, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return "", fmt.Errorf("read the runner's directory: %w", err)
	}
	h := fnv.New64a()
	fmt.Fprintf(h, "%s|%s", dir, on().space())
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		fmt.Fprintf(h, "|%d|%d", st.Dev, st.Ino)
	}
	return fmt.Sprintf("%s-%016x", escape(node), h.Sum64()), nil
}

// Processes lists the living processes of the scope, in ascending order: those in its cgroups, those that carry its marker, and those that
// have left both (see trace.go).
func (r *Runner) Processes(s Scope) ([]int, error) {
	return r.members(search{prefix: r.markerPrefix(s, keptPlace)}, r.scopeCgroups(s))
}

// Alive reports whether the scope has a live process. It is cheaper than Processes.
func (r *Runner) Alive(s Scope) (bool, error) {
	if slices.ContainsFunc(r.scopeCgroups(s), populated) {
		return true, nil
	}
	marker := search{prefix: r.markerPrefix(s, keptPlace)}
	if pids, err := r.census.marked(marker); len(pids) > 0 || err != nil {
		return len(pids) > 0, err
	}
	pids, err := r.followed(marker)
	return len(pids) > 0, err
}

// EndScope kills all live processes of the scope. It sends signal first, if it is not 0, and SIGKILL after grace. It
// returns nil if none is left, and otherwise an ErrStuck error that names the processes.
func (r *Runner) EndScope(ctx context.Context, s Scope, signal syscall.Signal, grace time.Duration) error {
	dirs := r.scopeCgroups(s)
	if signal != 0 && grace > 0 {
		if err := r.askToEnd(ctx, s, signal, grace); err != nil {
			return err
		}
	}
	return r.endMembers(ctx, s, r.markerPrefix(s, keptPlace), dirs, r.o.KillWait)
}

// EndCommands kills the scope's running commands and waits for them to exit. The callers of Run get the outcomes.
func (r *Runner) EndCommands(ctx context.Context, s Scope) error {
	return r.endMembers(ctx, s, r.markerPrefix(s, transientPlace), r.cgroupsIn(s, transientPlace), r.o.KillWait)
}

func (r *Runner) askToEnd(ctx context.Context, s Scope, signal syscall.Signal, grace time.Duration) error {
	pids, err := r.Processes(s)
	if err != nil {
		return fmt.Errorf("find the processes of %s: %w", s, err)
	}
	signalAll(pids, signal)
	ctx, cancel := iostall.WithTimeout(ctx, grace)
	defer cancel()
	for ctx.Err() == nil {
		alive, err := r.Alive(s)
		if err != nil || !alive {
			return err
		}
		_ = sleep.For(ctx, on().rest(10*time.Millisecond))
	}
	return nil
}

// endMembers kills the members until none is left, and removes the empty cgroups.
func (r *Runner) endMembers(ctx context.Context, s Scope, marker string, dirs []string, wait time.Duration) error {
	return r.endMembersOf(ctx, s, marker, "", dirs, wait)
}

func (r *Runner) endMembersOf(ctx context.Context, s Scope, marker, part string, dirs []string, wait time.Duration) error {
	ctx, cancel := iostall.WithTimeout(ctx, wait) // a killed process cannot exit while it waits for a disk
	defer cancel()
	killed := map[int]uint64{} // PID -> start time; an exiting process cannot be found by its marker
	for delay := time.Millisecond; ; delay = min(2*delay, 50*time.Millisecond) {
		for _, dir := range dirs {
			_ = killCgroup(dir)
		}
		pids, err := r.members(search{prefix: marker, part: part}, dirs)
		if err != nil {
			return fmt.Errorf("find the processes of %s: %w", s, err)
		}
		for pid, started := range killed {
			if !on().lives(pid, started) {
				delete(killed, pid)
			}
		}
		if len(pids) == 0 && len(killed) == 0 {
			for _, dir := range dirs {
				removeCgroup(dir)
			}
			return nil
		}
		for _, pid := range pids {
			killed[pid] = on().startTime(pid)
		}
		signalAll(pids, syscall.SIGKILL)
		if ctx.Err() != nil {
			return fmt.Errorf("processes %v of %s: %w", slices.Sorted(maps.Keys(killed)), s, ErrStuck)
		}
		_ = sleep.For(ctx, on().rest(delay))
	}
}

// signalAll signals each process. It skips PID 0, a process in another PID namespace, because that would signal our own
// process group.
func signalAll(pids []int, signal syscall.Signal) {
	for _, pid := range pids {
		if pid > 1 {
			_ = syscall.Kill(pid, signal)
		}
	}
}

// members lists the processes that are in the cgroups or have such a marker. An empty prefix matches
// nothing.
func (r *Runner) members(marker search, dirs []string) ([]int, error) {
	set := map[int]bool{}
	if marker.prefix != "" {
		found, err := r.census.marked(marker)
		if err != nil {
			return nil, err
		}
		left, err := r.followed(marker)
		if err != nil {
			return nil, err
		}
		for _, pid := range slices.Concat(found, left) {
			set[pid] = true
		}
	}
	for _, dir := range dirs {
		pids, err := cgroupProcesses(dir)
		if err != nil {
			return nil, err
		}
		for _, pid := range pids {
			set[pid] = true
		}
	}
	delete(set, os.Getpid())
	out := make([]int, 0, len(set))
	for pid := range set {
		if pid > 1 || pid == 0 { // 0 is a live process in another PID namespace, which cannot be named here
			out = append(out, pid)
		}
	}
	sort.Ints(out)
	return out, nil
}

func (r *Runner) scopeCgroups(s Scope) []string { return r.cgroupsIn(s, keptPlace) }

func (r *Runner) cgroupsIn(s Scope, place string) []string {
	if r.groups == nil {
		return nil
	}
	dirs, _ := filepath.Glob(filepath.Join(r.groups.dir, scopePath(s), place, "*"))
	return onlyDirs(dirs)
}

func onlyDirs(paths []string) []string {
	var out []string
	for _, p := range paths {
		if info, err := os.Lstat(p); err == nil && info.IsDir() {
			out = append(out, p)
		}
	}
	return out
}

// HoldUntil lets no command start until ctx ends. Recover would take such a command for an earlier daemon's.
func (r *Runner) HoldUntil(ctx context.Context) { r.held.Store(&ctx) }

// Recover kills the processes that an earlier daemon left running: every recorded action with all its descendants, and
// every unrecorded command. Fully started applications keep running. It returns the records of the actions that it
// killed. The error joins the failures, and from then on Blocked reports them for each scope.
//
// A new daemon calls it before its first command, and before it probes or reports any group.
func (r *Runner) Recover(ctx context.Context) ([]Record, error) {
	orphans, err := r.actions.Orphans()
	errs := []error{err}
	blocked := map[Scope]error{}
	for _, rec := range orphans {
		if err := r.endOrphan(ctx, rec); err != nil {
			blocked[rec.Scope()] = err
			errs = append(errs, err)
			continue
		}
		if err := r.actions.End(rec.ID); err != nil {
			errs = append(errs, fmt.Errorf("remove the record of action %s: %w", rec.ID, err))
		}
	}
	errs = append(errs, r.endUnrecorded(ctx))
	r.mu.Lock()
	r.blocked = blocked
	r.mu.Unlock()
	return orphans, errors.Join(errs...)
}

func (r *Runner) endOrphan(ctx context.Context, rec Record) error {
	r.log.Warn("ending an action of an earlier daemon", "scope", rec.Scope().String(), "op", rec.Op, "action", rec.ID)
	dirs := []string{}
	if rec.Cgroup != "" {
		dirs = append(dirs, rec.Cgroup)
	}
	if rec.PID > 1 && rec.Started != 0 && on().startTime(rec.PID) == rec.Started {
		_ = signalGroup(rec.PID, syscall.SIGKILL)
	}
	if err := r.endMembers(ctx, rec.Scope(), rec.Marker, dirs, r.o.KillWait); err != nil {
		return fmt.Errorf("end action %s of an earlier daemon: %w", rec.Op, err)
	}
	// Between fork and exec a process has no environment of its own and, without a cgroup, nothing else identifies it.
	// So scan again.
	if len(dirs) == 0 {
		_ = sleep.For(ctx, 50*time.Millisecond)
		return r.endMembers(ctx, rec.Scope(), rec.Marker, dirs, r.o.KillWait)
	}
	return nil
}

// endUnrecorded kills an earlier daemon's monitors and probes. They change nothing, but they may hold a mount.
func (r *Runner) endUnrecorded(ctx context.Context) error {
	var dirs []string
	if r.groups != nil {
		dirs, _ = filepath.Glob(filepath.Join(r.groups.dir, "*", "*", transientPlace, "*"))
	}
	what := Scope{Kind: "commands", Name: "that change nothing"}
	return r.endMembersOf(ctx, what, r.instance+"/", "/"+transientPlace+"/", onlyDirs(dirs), r.o.KillWait)
}

// Blocked returns an error if an earlier daemon's action still runs in the scope, in which case nothing may be done
// with the scope or reported about it. It checks each time, so it returns nil once the orphan has exited.
func (r *Runner) Blocked(s Scope) error {
	r.mu.Lock()
	err := r.blocked[s]
	r.mu.Unlock()
	if err == nil {
		return nil
	}
	orphans, lerr := r.actions.Orphans()
	if lerr != nil {
		return errors.Join(err, lerr)
	}
	for _, rec := range orphans {
		if rec.Scope() != s {
			continue
		}
		if left := r.endOrphan(context.Background(), rec); left != nil {
			return left
		}
		_ = r.actions.End(rec.ID)
	}
	r.mu.Lock()
	delete(r.blocked, s)
	r.mu.Unlock()
	return nil
}

// Unfinished lists this process's unfinished actions in the scope, including stuck ones.
func (r *Runner) Unfinished(s Scope) []Record { return r.actions.running(s) }

// Close removes the empty cgroups of this runner. Applications live on in theirs.
func (r *Runner) Close() {
	if r.groups != nil {
		r.groups.prune()
	}
}
