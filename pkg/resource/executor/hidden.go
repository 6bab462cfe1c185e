package executor

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// A Hider is an Executor whose start hides the files that the node has at the resource's place.
type Hider interface {
	// Hides returns one such file, or "" if it finds none.
	Hides(r Resource) string
}

// An Uncoverer is an Executor that can look beneath a resource that runs.
type Uncoverer interface {
	// Uncovers returns one of the files that a stop would bring back, or "" if it finds none.
	Uncovers(r Resource) string
}

// maxEntries bounds the search of FileIn.
const maxEntries = 10000

// FileIn returns the path of a file in or below the directory, or "" if it finds only directories.
func FileIn(dir string) string {
	return firstIn(dir, func(entry fs.DirEntry) bool { return !entry.IsDir() })
}

// ChangedIn is like FileIn, but finds only what has changed after a time. A directory stands for the files that it has
// gained, because a copy may keep its old time.
func ChangedIn(dir string, since time.Time) string {
	if FileIn(dir) == "" {
		return ""
	}
	return firstIn(dir, func(entry fs.DirEntry) bool {
		info, err := entry.Info()
		return err == nil && info.ModTime().After(since)
	})
}

func firstIn(dir string, wanted func(fs.DirEntry) bool) (file string) {
	seen := 0
	_ = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error { // the function returns no error
		if seen++; err == nil && wanted(entry) {
			file = filepath.Join(dir, path)
		}
		if file != "" || seen > maxEntries {
			return fs.SkipAll
		}
		return nil
	})
	return file
}
