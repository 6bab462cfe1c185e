package executor

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// An instance that was started without the group's disks keeps its files in the bare directory when they are mounted
// over it. It would get the clients, and what it confirms would never reach the shared disk.

// An Evictor is an Executor that ends such instances of an application.
type Evictor interface {
	// Evict ends the foreign processes that run one of the programs, and use one of the directories that bare returns.
	// It calls bare only if there are candidates.
	Evict(ctx context.Context, r Resource, programs []string, bare func() []string) error
}

// A MountPlanner is an Executor that knows where its start would mount a resource's file systems.
type MountPlanner interface {
	PlannedMounts(ctx context.Context, r Resource) []string
}

const (
	// evictGrace lets an instance write what it has confirmed, which somebody may want to merge.
	evictGrace = 2 * time.Second
	// maxBareFiles bounds the files that fuser is asked about, for each directory.
	maxBareFiles = 1000
)

// An EvictionReport hears what Runner.Evict finds in a directory.
type EvictionReport struct {
	// Ends is called before the first signal.
	Ends func(pids []int, dir string)
	// Unknown is called for processes that run on because the system did not say whether they use the directory.
	Unknown func(pids []int, dir string, cause error)
}

// Evict ends the processes without an owner that run one of the programs and use a bare directory, and their
// descendants that use it too.
func (r *Runner) Evict(ctx context.Context, s Scope, programs []string, bare func() []string, report EvictionReport) error {
	table, _ := on().table(nil) // nothing is ended on a guess
	candidates := r.strays(s, table, 0, func(p listed) bool {
		heirOf := r.presumed.scopeOf(p.pid) // another group's server may run the same program
		return slices.Contains(programs, p.fingerprint()) && (heirOf == "" || heirOf == scopePath(s))
	})
	if len(candidates) == 0 {
		return nil
	}
	for _, dir := range bare() {
		dir, err := filepath.EvalSymlinks(dir)
		if err != nil || !onDeviceOf(dir, filepath.Dir(dir)) || dir == "/" { // something is mounted there
			continue
		}
		users, err := on().usersOf(ctx, dir, pidsOf(withDescendants(candidates, table)))
		unknown := slices.DeleteFunc(pidsOf(candidates), func(pid int) bool { return slices.Contains(users, pid) })
		// The start goes on, because a refusal would cost an outage wherever another instance has the same command line.
		if err != nil && ctx.Err() == nil && len(unknown) > 0 {
			report.Unknown(unknown, dir, err)
		}
		spared := func(p listed) bool {
			return !slices.Contains(users, p.pid) || p.fingerprint() == "" || p.pid == os.Getpid() || r.OwnerOf(s, p.pid) != Nobody
		}
		doomed := slices.DeleteFunc(withDescendants(slices.DeleteFunc(slices.Clone(candidates), spared), table), spared)
		if len(doomed) == 0 {
			continue
		}
		report.Ends(pidsOf(doomed), dir)
		doomed = signalAndWait(ctx, doomed, syscall.SIGTERM, evictGrace)
		if doomed = signalAndWait(ctx, doomed, syscall.SIGKILL, r.o.KillWait); len(doomed) > 0 {
			return fmt.Errorf("processes %v, which run it in the directory beneath mount point %s: %w", pidsOf(doomed), dir, ErrStuck)
		}
	}
	return nil
}

// signalAndWait returns the processes that are left at the limit.
func signalAndWait(ctx context.Context, processes []listed, signal syscall.Signal, limit time.Duration) []listed {
	signalAll(pidsOf(processes), signal)
	for end := time.Now().Add(limit); len(processes) > 0 && time.Now().Before(end) && sleep.For(ctx, on().rest(10*time.Millisecond)) == nil; {
		if now, err := on().table(pidsOf(processes)); err == nil {
			processes = now
		}
	}
	return processes
}

func pidsOf(processes []listed) (pids []int) {
	for _, p := range processes {
		pids = append(pids, p.pid)
	}
	slices.Sort(pids)
	return pids
}

func onDeviceOf(path, other string) bool {
	var a, b syscall.Stat_t
	return syscall.Stat(path, &a) == nil && syscall.Stat(other, &b) == nil && a.Dev == b.Dev
}

// usersOf names each file, because fuser -c would report on the whole file system around a bare directory.
func (aixSystem) usersOf(ctx context.Context, dir string, _ []int) ([]int, error) {
	files := []string{dir}
	for i := 0; i < len(files) && len(files) < maxBareFiles; i++ { // the upper levels first
		if info, err := os.Lstat(files[i]); err != nil || !info.IsDir() {
			continue
		}
		entries, _ := os.ReadDir(files[i])
		for _, e := range entries {
			// A link or a device would lead fuser elsewhere.
			if path := filepath.Join(files[i], e.Name()); e.Type()&^fs.ModeDir == 0 && len(files) < maxBareFiles && onDeviceOf(path, dir) {
				files = append(files, path)
			}
		}
	}
	return host.FileUsers(ctx, files)
}

func (aixSystem) usesBeneath(int, string) bool { return false }
