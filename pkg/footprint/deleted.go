package footprint

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A dropped table may be emptied once after it has lost its name, and so may a file that is being closed.
const changesOfLiveFile = 2

// A Deleted is a file without a name that a process has open for writing.
type Deleted struct {
	Path       string // that it had
	Descriptor string // the link that still leads to it
}

// Deletions remember the open files of one run of a group, from one look to the next.
type Deletions struct {
	named   []string // sorted
	deleted map[string]deletion

	undecided bool
}

// Undecided reports whether a data file was deleted, and further looks must show whether it is still written.
func (d *Deletions) Undecided() bool { return d.undecided }

type deletion struct {
	remains
	changes int
}

// remains is what can be seen of a deleted file.
type remains struct {
	inode          uint64
	size, modified int64
}

// Deleted finds the data files on the group's disks that somebody has deleted, and that the application goes on writing.
// A stop would destroy them. A temporary file loses its name at once, so no look has seen it with one.
func (s *Storage) Deleted(seen *Deletions) []Difference {
	now, found := Deletions{deleted: map[string]deletion{}}, map[string]Difference{}
	for _, a := range s.applications() {
		nameless := map[string]bool{}
		for _, file := range a.Running.Deleted {
			path := file.Path
			old, known := seen.deleted[path]
			_, hadName := slices.BinarySearch(seen.named, path)
			log, table := isRedisLog(a, path), s.isTable(a, path)
			_, done := now.deleted[path]
			if nameless[path] = true; done || !known && !hadName && !log && !table || len(now.deleted) >= maxOpenFiles ||
				s.at(filepath.Dir(path)).place != onStorage || !log && noData.MatchString(s.withinDisk(path)) {
				continue
			}
			r, head, ok := remainsOf(file.Descriptor)
			if !ok {
				continue
			}
			x := deletion{remains: r}
			if known && old.inode == r.inode {
				if x.changes = old.changes; old.remains != r {
					x.changes++
				}
			}
			// A rotated log is text, and an emptied one begins with zeros.
			data := database.MatchString(path) || binaryHead(head, s.withinDisk(path))
			if now.deleted[path] = x; log || r.size > 0 && (table || data && x.changes >= changesOfLiveFile) {
				found[path] = Difference{Subject: path, Weight: Likely, Fault: "is deleted, but the application still writes to it"}
			} else if data && r.size > 0 {
				now.undecided = true
			}
		}
		now.named = append(now.named, slices.DeleteFunc(slices.Clone(a.Running.Written), func(path string) bool { return nameless[path] })...)
	}
	slices.Sort(now.named)
	*seen = Deletions{slices.Clone(slices.Compact(now.named)), now.deleted, now.undecided}
	return sortedByKey(found)
}

var tableName = regexp.MustCompile(`/(global|(base|PG_[0-9.]+_[0-9]+)/[0-9]+)/[0-9]+(\.[0-9]+)?$`)

// IsTableFile reports whether a path has the form of one of PostgreSQL's tables or indexes.
func IsTableFile(path string) bool { return tableName.MatchString(path) }

// isTable reports whether a file is one of PostgreSQL's tables or indexes, in a database that still exists. The server
// may keep a change in memory until the next checkpoint, so such a file need not change to be in use. But the server
// empties one before it removes it.
func (s *Storage) isTable(a *Application, path string) bool {
	return runs(a, postgres) && IsTableFile(path) && s.at(filepath.Dir(path)).exists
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
