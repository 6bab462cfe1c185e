package footprint

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// A dropped table may be emptied once after it has lost its name, and so may a file that is being closed.
const changesOfLiveFile = 2

// Deletions remember the open files of one run of a group, from one look to the next.
type Deletions struct {
	Named   []string // sorted
	Deleted map[string]deletion
	// Undecided means that a data file was deleted, and further looks must show whether it is still written.
	Undecided bool
}

type deletion struct {
	proc.Remains
	Changes int
}

// Deleted finds the data files on the group's disks that somebody has deleted, and that the application goes on writing.
// A stop would destroy them. A temporary file loses its name at once, so no look has seen it with one.
func (s *Storage) Deleted(seen *Deletions) []drift.Difference {
	now, found := Deletions{Deleted: map[string]deletion{}}, map[string]drift.Difference{}
	for _, a := range s.applications() {
		nameless := map[string]bool{}
		for _, file := range a.Running.Deleted {
			path := file.Path
			old, known := seen.Deleted[path]
			_, hadName := slices.BinarySearch(seen.Named, path)
			_, done := now.Deleted[path]
			if nameless[path] = true; done || !known && !hadName || len(now.Deleted) >= maxOpenFiles ||
				s.at(filepath.Dir(path)).place != onStorage || noData.MatchString(s.withinDisk(path)) {
				continue
			}
			r, head, ok := proc.RemainsOf(file.Descriptor)
			if !ok {
				continue
			}
			x := deletion{Remains: r}
			if known && old.Inode == r.Inode {
				if x.Changes = old.Changes; old.Remains != r {
					x.Changes++
				}
			}
			// A rotated log is text, and an emptied one begins with zeros.
			data := r.Size > 0 && (database.MatchString(path) || binaryHead(head, s.withinDisk(path)))
			if now.Deleted[path] = x; data && x.Changes >= changesOfLiveFile {
				found[path] = drift.Difference{Subject: path, Weight: drift.Likely, Fault: "is deleted, but the application still writes to it"}
			} else if data {
				now.Undecided = true
			}
		}
		now.Named = append(now.Named, slices.DeleteFunc(slices.Clone(a.Running.Written), func(path string) bool { return nameless[path] })...)
	}
	slices.Sort(now.Named)
	now.Named = slices.Compact(now.Named)
	*seen = now
	return sortedByKey(found)
}

// withinDisk leaves out the mount point, whose name says nothing about a file.
func (s *Storage) withinDisk(path string) string {
	for _, point := range s.group.MountPoints {
		if below(path, point) {
			return "/." + strings.TrimPrefix(path, point) // nor is a directory "run" there the system's
		}
	}
	return path
}
