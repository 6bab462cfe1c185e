package consensus

import (
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// fileSnapshots makes raft's file snapshots work on every file system. After finishing a snapshot, raft flushes the
// snapshot directory and treats a refusal as a failure (v1.8.0, FileSnapshotSink.Close). AIX cannot flush directories,
// so no snapshot would ever succeed and the log would grow for ever. Its file system preserves the order of renames by
// itself; see durable.SyncDir.
type fileSnapshots struct {
	*raft.FileSnapshotStore
	dir     string
	created time.Time // of the newest snapshot; snapshotStore lets one Create run at a time
}

func openFileSnapshots(cfg Config) (*fileSnapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(cfg.Dir, keptSnapshots, newRaftLogger(cfg.Logger))
	if err != nil {
		return nil, err
	}
	return &fileSnapshots{FileSnapshotStore: files, dir: filepath.Join(cfg.Dir, snapshotsDir)}, nil
}

func (s *fileSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64,
	trans raft.Transport) (raft.SnapshotSink, error) {
	// Raft names a snapshot by term, index and millisecond. A second one of that name fails like a broken disk.
	time.Sleep(time.Until(s.created.Add(time.Millisecond)))
	sink, err := s.FileSnapshotStore.Create(version, index, term, c, cIndex, trans)
	s.created = time.Now()
	if err != nil {
		return nil, err
	}
	return &fileSink{sink, s}, nil
}

type fileSink struct {
	raft.SnapshotSink
	store *fileSnapshots
}

// Close performs the steps that raft skips when the directory cannot be flushed. The snapshot already has its final
// name by then.
func (s *fileSink) Close() error {
	err := s.SnapshotSink.Close()
	if e, ok := errors.AsType[*fs.PathError](err); !ok || e.Op != "sync" || e.Path != s.store.dir || !durable.Unflushable(err) {
		return err
	}
	return s.store.ReapSnapshots()
}
