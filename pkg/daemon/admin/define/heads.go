package define

import (
	"io/fs"
	"os"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// snapshotHeads caches the summary of each snapshot. Any user may list snapshots, so only changed files are read and
// decoded.
type snapshotHeads struct {
	mu sync.Mutex
	by map[string]snapshotHead // by path
}

type snapshotHead struct {
	file fs.FileInfo
	head api.Snapshot
}

// list returns the summary of each file, calling read for those that have changed. An unusable file is read every time,
// because it may have been repaired.
func (h *snapshotHeads) list(files []string, read func(file string) (api.Snapshot, error)) []api.Snapshot {
	h.mu.Lock()
	defer h.mu.Unlock()
	fresh := make(map[string]snapshotHead, len(files))
	var out []api.Snapshot
	for _, file := range files {
		info, err := os.Lstat(file)
		known, ok := h.by[file]
		if err != nil || !ok || !os.SameFile(known.file, info) || known.file.Size() != info.Size() || !known.file.ModTime().Equal(info.ModTime()) {
			known = snapshotHead{file: info}
			if known.head, err = read(file); err != nil {
				out = append(out, known.head)
				continue
			}
		}
		fresh[file] = known
		out = append(out, known.head)
	}
	h.by = fresh
	return out
}
