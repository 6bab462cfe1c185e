package footprint

import (
	"cmp"
	"context"
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// A file system may have millions of files, but databases keep their links near the top.
const (
	maxDirectories = 200
	maxListed      = 1000 // of one directory
	maxEntries     = 10_000
	maxDepth       = 5
)

// A Storage is a holder's look at a group's own file systems, and at where they lead. It has at most one file or
// directory open, only to read it, and opens no more once the group is no longer at rest.
type Storage struct {
	look    *Look
	group   drift.Group
	atRest  func() bool
	entries int // how many it has listed
	// byName means that a directory does not say what its entries are. Asking a mount point could hang for a server.
	byName bool
}

// Storage begins such a look. unrelated are the mount points of other groups that do not move with this one. atRest must
// turn false before any of these file systems is released.
func (m *Machine) Storage(site drift.Site, g drift.Group, unrelated []string, atRest func() bool) *Storage {
	l := m.Begin(site)
	mounts, _ := m.Mounts() // without the table, nothing is known to be a local disk
	for _, mount := range mounts {
		switch {
		case !mount.Local():
		case slices.Contains(unrelated, mount.Point):
			l.places[mount.Point] = onLocalDisk
		case slices.Contains(g.MountPoints, mount.Point):
			l.places[mount.Point] = onStorage
			for _, bound := range mounts {
				if mount.Root == "/" && bound.Major == mount.Major && bound.Minor == mount.Minor {
					l.places[bound.Point] = onStorage
				}
			}
		}
	}
	return &Storage{look: l, group: g, atRest: atRest}
}

// at touches nothing once the group is no longer at rest.
func (s *Storage) at(path string) *entry {
	if !filepath.IsAbs(path) || !s.atRest() {
		return &entry{real: path, place: away}
	}
	return s.look.at(path)
}

// list returns the first entries of a directory.
func (s *Storage) list(dir *entry) []fs.DirEntry {
	if !dir.is(unix.S_IFDIR) || !s.atRest() {
		return nil
	}
	f, err := safepath.Open(s.look.m.Root+dir.real, os.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil
	}
	var list []fs.DirEntry
	var names []string
	if s.byName {
		names, _ = f.Readdirnames(maxListed)
	} else {
		list, _ = f.ReadDir(maxListed) // one that has just gone has none
	}
	f.Close()
	for _, name := range names {
		if path := filepath.Join(dir.real, name); s.look.places[path] != away && s.atRest() {
			if info, err := os.Lstat(s.look.m.Root + path); err == nil {
				list = append(list, fs.FileInfoToDirEntry(info))
			}
		}
	}
	s.entries += len(list)
	return list
}

// walk visits what is near these directories, level by level, and follows no link. visit says whether to enter a directory.
func (s *Storage) walk(level []string, directories int, visit func(path string, kind fs.FileMode) (enter bool)) {
	listed, limit := map[string]bool{}, s.entries+maxEntries*directories/maxDirectories
	for range maxDepth {
		var next []string
		for _, dir := range level {
			if len(listed) >= directories || s.entries >= limit {
				return
			}
			if listed[dir] {
				continue
			}
			listed[dir] = true
			for _, e := range s.list(s.at(dir)) {
				if path := filepath.Join(dir, e.Name()); visit(path, e.Type()) && e.IsDir() {
					next = append(next, path)
				}
			}
		}
		slices.Sort(next)
		level = next
	}
}

// applications leaves out those that have files of their own on each node.
func (s *Storage) applications() (list []*drift.Application) {
	for i := range s.group.Applications {
		if a := &s.group.Applications[i]; !a.Everywhere && (a.Running.Oldest != 0 || len(a.Running.Users) > 0) {
			list = append(list, a)
		}
	}
	return list
}

func sortedByKey(found map[string]drift.Difference) (list []drift.Difference) {
	for _, subject := range slices.Sorted(maps.Keys(found)) {
		list = append(list, found[subject])
	}
	return list
}

// everyProcessWithin bounds the search for deleted files in all processes.
const everyProcessWithin = time.Second

// lookAtStorage touches nothing more once the context is done.
func (m *Machine) lookAtStorage(ctx context.Context, site drift.Site, q drift.OnStorage) (a drift.Stored, err error) {
	for i := range q.Group.Applications {
		app := &q.Group.Applications[i]
		if app.PIDs != nil {
			app.Running = m.Processes.Inspect(app.PIDs)
		}
		// A sample will do for most, but one session may be the last that has a deleted file open.
		for began, pids := time.Now(), app.PIDs; q.EveryProcess && len(pids) > 0 && time.Since(began) < everyProcessWithin; pids = pids[1:] {
			app.Running.Deleted = append(app.Running.Deleted, m.Processes.Inspect(pids[:1]).Deleted...)
		}
		a.Running = append(a.Running, app.Running)
	}
	s, seen, deletions := m.Storage(site, q.Group, q.Unrelated, func() bool { return ctx.Err() == nil }), Sightings{}, Deletions{}
	_, _ = json.Unmarshal(q.Memory.Sightings, &seen), json.Unmarshal(q.Memory.Deletions, &deletions) // the first look has none
	switch a.Deleted = s.Deleted(&deletions); {
	case q.OnlyLosses:
	case q.Mounts != nil:
		a.Foreign, a.Outside = s.ForeignMounts(q.Mounts, q.Managed), s.Links(q.Mounts, seen)
	default:
		table, err := m.Mounts()
		if err != nil {
			a.Unchecked = append(a.Unchecked, "the mounts inside its file systems: "+err.Error())
		}
		a.Outside, a.Foreign = s.Outside(seen), s.ForeignMounts(table, q.Managed)
		a.Rights, a.Starts = s.ChangedRights(ctx, q.Starts)
		var untried []string
		a.Named, untried, a.Changed = s.Settings()
		a.Unchecked = append(a.Unchecked, untried...)
	}
	a.Memory = drift.Memory{Open: len(seen) > 0, Undecided: deletions.Undecided}
	if a.Memory.Sightings, err = json.Marshal(seen); err != nil {
		return a, err
	}
	a.Memory.Deletions, err = json.Marshal(deletions)
	return a, cmp.Or(err, context.Cause(ctx))
}
