package mountset

import (
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Grace is the time that an administrator has between unmounting a file system and removing it from the node's table.
const Grace = 15 * time.Second

// An expectation says why a file system should be mounted.
type expectation string

const (
	certain expectation = "certain" // a start has mounted it, or it was seen mounted
	// The group was started without a record, so the file system may be lost or new. That is no reason to stop anything.
	assumed expectation = "assumed"
	tried   expectation = "tried" // it was assumed, and the one attempt to mount it has been made
)

// A record has the watched file systems of one volume group, by Member.key.
type record map[string]expectation

// A Keeper remembers which file systems must be mounted, across restarts of the daemon. It is safe for concurrent use.
type Keeper struct {
	records *executor.Holdings[record] // by volume group

	mu     sync.Mutex
	missed map[string]map[string]time.Time // since when, by volume group and mount point
	// covered has a time at which a file system was mounted, by volume group and mount point. Older files beneath it
	// were not written in its absence.
	covered map[string]map[string]time.Time
}

// NewKeeper keeps its records below the runner's directory.
func NewKeeper(run *executor.Runner, log *slog.Logger) *Keeper {
	return &Keeper{records: executor.NewHoldings[record](run, executor.KindAllFileSystems, log),
		missed: map[string]map[string]time.Time{}, covered: map[string]map[string]time.Time{}}
}

// LockGroup lets one volume group of a resource group start or stop at a time, since each may touch the others' mounts.
func (k *Keeper) LockGroup(r executor.Resource) (unlock func()) {
	return k.records.Lock("group " + r.Group)
}

// load returns a copy of the record. One that cannot be read counts as absent, so that Watch makes a new one.
func (k *Keeper) load(r executor.Resource) (record, bool) {
	rec, found, _ := k.records.Load(r.Name)
	return maps.Clone(rec), found
}

// Started reports whether the volume group's file systems are being watched.
func (k *Keeper) Started(r executor.Resource) bool {
	_, found := k.load(r)
	return found
}

// Forget ends the watch, at a release.
func (k *Keeper) Forget(r executor.Resource) {
	defer k.records.Lock(r.Name)()
	k.records.Forget(r.Name)
	k.noteMissed(r, nil)
	k.noteCovered(r, nil)
}

func (k *Keeper) expect(r executor.Resource, members []Member) {
	defer k.records.Lock(r.Name)()
	rec := record{}
	for _, m := range members {
		rec[m.key()] = certain
	}
	k.records.Save(r.Name, rec)
}

func (k *Keeper) watches(m Member) bool {
	rec, _ := k.load(m.Resource)
	return rec[m.key()] != ""
}

// beginPutBack returns the members that may be mounted under running applications, and notes the attempt.
func (k *Keeper) beginPutBack(r executor.Resource, members []Member) (out []Member) {
	defer k.records.Lock(r.Name)()
	rec, _ := k.load(r)
	for _, m := range members {
		switch {
		case rec[m.key()] == certain:
			out = append(out, m)
		case rec[m.key()] == assumed && executor.FileIn(m.FileSystem.MountPoint) == "":
			out, rec[m.key()] = append(out, m), tried
		}
	}
	k.records.Save(r.Name, rec)
	return out
}

// Empty is the state of a started volume group that has no file systems.
func Empty(r executor.Resource) executor.Result {
	return executor.Result{Status: executor.Running, Detail: fmt.Sprintf("volume group %s has no file systems", r.Name)}
}

// update brings the record into line with the table: a file system is watched from its first mount until it leaves the
// table. It returns nil if nothing was ever mounted.
func (k *Keeper) update(r executor.Resource, members []Member) record {
	defer k.records.Lock(r.Name)()
	old, found := k.load(r)
	if !found && !slices.ContainsFunc(members, func(m Member) bool { return m.Mounted }) {
		return nil
	}
	rec := record{}
	for _, m := range members {
		switch key := m.key(); {
		case m.Mounted:
			rec[key] = certain
		case !found:
			rec[key] = assumed
		case old[key] != "":
			rec[key] = old[key]
		}
	}
	if !maps.Equal(old, rec) {
		k.records.Save(r.Name, rec)
	}
	return rec
}

// noteMissed notes the mount points that are bare now, and returns those whose grace is over.
func (k *Keeper) noteMissed(r executor.Resource, points []string) (due map[string]bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	missed, due := map[string]time.Time{}, map[string]bool{}
	for _, p := range points {
		since, known := k.missed[r.Name][p]
		if !known {
			since = time.Now()
		}
		if missed[p] = since; time.Since(since) >= Grace {
			due[p] = true
		}
	}
	k.missed[r.Name] = missed
	return due
}

// noteCovered returns when each member was first seen mounted. It has the zero time for those that were not.
func (k *Keeper) noteCovered(r executor.Resource, members []Member) map[string]time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	covered := map[string]time.Time{}
	for _, m := range members {
		point := m.FileSystem.MountPoint
		if covered[point] = k.covered[r.Name][point]; m.Mounted && covered[point].IsZero() {
			covered[point] = time.Now()
		}
	}
	k.covered[r.Name] = covered
	return covered
}

// untouchedSince reports whether everything in the directory is known to be older than the time.
func untouchedSince(dir string, since time.Time) bool {
	const stampLag = time.Second // a file system's time stamps are coarser than the clock
	left := 10000
	return fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if left--; err == nil && (left < 0 || !info.ModTime().Before(since.Add(-stampLag))) {
			return fs.ErrInvalid
		}
		return err
	}) == nil
}

// unmountedError says whether the group exports a directory of one of the file systems.
func unmountedError(r executor.Resource, points []string) error {
	if r.Definition == nil || r.Definition.Group(r.Group) == nil {
		return executor.ErrUnmounted
	}
	for _, name := range r.Definition.Group(r.Group).NFSExports {
		e := r.Definition.NFSExport(name)
		if e != nil && slices.ContainsFunc(points, func(p string) bool { return e.Directory == p || Inside(e.Directory, p) }) {
			return executor.ErrExportUnmounted
		}
	}
	return executor.ErrUnmounted
}

// Watch compares the members with the record, and returns the result for a monitor. seen is the result so far.
func (k *Keeper) Watch(r executor.Resource, members []Member, seen executor.Result) executor.Result {
	rec := k.update(r, members)
	if rec == nil || seen.Status == executor.Stopped && len(Siblings(r)) == 0 { // the group has lost all its files
		return seen
	}
	covered := k.noteCovered(r, members)
	var used, littered, unused, doubtful []string
	for _, m := range members {
		why, point := rec[m.key()], m.FileSystem.MountPoint
		switch {
		case m.Mounted || why == "":
		case why != tried && !m.Lingers && executor.FileIn(point) == "":
			unused = append(unused, point)
		case why == certain && !m.Lingers && untouchedSince(point, covered[point]):
			littered = append(littered, point)
		case why == certain:
			used = append(used, point)
		default:
			doubtful = append(doubtful, point)
		}
	}
	result := func(status executor.Status, points []string, err error) executor.Result {
		return executor.Result{Status: status, Err: err,
			Detail: fmt.Sprintf("volume group %s has nothing mounted on %s", r.Name, strings.Join(points, ", "))}
	}
	// Old files beneath a mount point leave the administrator the same time. After that the applications are restarted,
	// because they may have opened those files.
	waiting := slices.Concat(unused, littered)
	due := k.noteMissed(r, waiting)
	isDue := func(point string) bool { return due[point] }
	switch {
	case len(used) > 0:
		return result(executor.Stopped, used, nil)
	case slices.ContainsFunc(littered, isDue):
		return result(executor.Stopped, littered, nil)
	case len(due) > 0 && len(littered) == 0 && seen.Status != executor.Degraded: // a start would fail for the other fault
		return result(executor.Stopped, unused, unmountedError(r, unused))
	case len(waiting) > 0:
		res := result(executor.Degraded, waiting, executor.ErrUnmounted)
		if seen.Status == executor.Degraded {
			res.Detail += ", and " + seen.Detail
		}
		return res
	case len(doubtful) > 0:
		return result(executor.Degraded, doubtful, nil)
	case seen.Status == executor.Stopped:
		return Empty(r)
	}
	return seen
}
