package executor

import (
	"io/fs"
	"os"
	"path/filepath"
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
func FileIn(dir string) (file string) {
	seen := 0
	_ = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error { // the function returns no error
		if seen++; err == nil && !entry.IsDir() {
			file = filepath.Join(dir, path)
		}
		if file != "" || seen > maxEntries {
			return fs.SkipAll
		}
		return nil
	})
	return file
}
