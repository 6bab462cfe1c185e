package preflight

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"
)

// walkLimit bounds the look at a directory, which may hold millions of files.
const walkLimit = 3 * time.Second

const timeLayout = "2006-01-02 15:04:05 UTC"

// localData describes what a node has below a mount point, where the shared disk would hide it.
type localData struct {
	// Files counts directories too.
	Files  int       `json:"files,omitempty"`
	Bytes  int64     `json:"bytes,omitempty"`
	Newest time.Time `json:"newest,omitzero"`
	// OnlyDirectories says that none of them holds data.
	OnlyDirectories bool `json:"only_directories,omitempty"`
	// Partial says that the count was cut short.
	Partial bool `json:"partial,omitempty"`
	// Process names one that uses the files.
	Process string `json:"process,omitempty"`
}

func (l localData) String() string {
	text := fmt.Sprintf("%d files, %.1f MiB, last changed %s", l.Files, float64(l.Bytes)/(1<<20), l.Newest.UTC().Format(timeLayout))
	if l.Partial {
		return "at least " + text
	}
	return text
}

func readLocalData(ctx context.Context, dir string) localData {
	ctx, cancel := context.WithTimeout(ctx, walkLimit)
	defer cancel()
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	var l localData
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir || path == filepath.Join(dir, "lost+found") {
			l.Partial = l.Partial || err != nil
			return ctx.Err()
		}
		l.OnlyDirectories = e.IsDir() && (l.OnlyDirectories || l.Files == 0)
		l.Files++
		if info, err := e.Info(); err == nil { // a running application may have removed it
			l.Bytes += info.Size()
			if info.ModTime().After(l.Newest) {
				l.Newest = info.ModTime()
			}
		}
		return ctx.Err()
	})
	l.Partial = l.Partial || err != nil
	if l.Files > 0 {
		l.Process = processUsing(dir)
	}
	return l
}
