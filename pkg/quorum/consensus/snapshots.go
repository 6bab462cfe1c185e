package consensus

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// snapshotStore is the guarded snapshot store. A snapshot that does not fit is discarded completely; raft retries
// later, and the log keeps its entries until then.
type snapshotStore struct {
	raft.SnapshotStore
	guard           *guard
	onConfiguration func(index uint64, c raft.Configuration)

	mu      mutex // guards creating a snapshot's directory, and writing
	writing map[string]bool
}

func newSnapshotStore(inner raft.SnapshotStore, g *guard, onConfiguration func(raft.Configuration)) *snapshotStore {
	var newest uint64 // configuration known from a snapshot; Create is called by one goroutine at a time
	s := &snapshotStore{SnapshotStore: inner, guard: g, mu: make(mutex, 1), writing: map[string]bool{}, onConfiguration: func(index uint64, c raft.Configuration) {
		if index > newest {
			newest = index
			onConfiguration(c)
		}
	}}
	s.sweep()
	return s
}

const unfinished = ".tmp" // FileSnapshotStore's suffix for unfinished snapshots

// sweep removes unfinished snapshots. They are left by a process that exited, and by raft v1.8.0, whose Cancel removes
// nothing and keeps the file open if it cannot flush its buffer. The caller must hold mu or have exclusive access to
// the store.
func (s *snapshotStore) sweep() {
	if s.guard.dir == "" {
		return
	}
	left, _ := filepath.Glob(filepath.Join(s.guard.dir, snapshotsDir, "*"+unfinished))
	for _, dir := range left {
		if s.writing[filepath.Base(dir)] {
			continue
		}
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			_ = os.Truncate(filepath.Join(dir, f.Name()), 0) // frees the space although the file is open
		}
		_ = os.RemoveAll(dir)
	}
}

func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64,
	trans raft.Transport) (sink raft.SnapshotSink, err error) {
	s.onConfiguration(cIndex, c)
	s.mu.Lock()
	defer s.mu.Unlock()
	err = s.guard.do("create a snapshot", durable.IsFull, func() (err error) {
		sink, err = s.SnapshotStore.Create(version, index, term, c, cIndex, trans)
		return err
	})
	if err != nil {
		s.sweep()
		return nil, err
	}
	s.writing[sink.ID()+unfinished] = true
	return &snapshotSink{SnapshotSink: sink, store: s}, nil
}

func (s *snapshotStore) List() (list []*raft.SnapshotMeta, err error) {
	err = s.guard.do("list the snapshots", never, func() (err error) { list, err = s.SnapshotStore.List(); return err })
	return list, err
}

// Open does not terminate the process on an error, because an older snapshot may replace a damaged one.
func (s *snapshotStore) Open(id string) (meta *raft.SnapshotMeta, r io.ReadCloser, err error) {
	err = s.guard.do("open a snapshot", func(error) bool { return true }, func() (err error) {
		meta, r, err = s.SnapshotStore.Open(id)
		return err
	})
	return meta, r, err
}

type snapshotSink struct {
	raft.SnapshotSink
	store *snapshotStore
	size  int64
}

func (s *snapshotSink) Write(b []byte) (n int, err error) {
	if s.size += int64(len(b)); s.size > MaxSnapshot {
		return 0, fmt.Errorf("write the snapshot: it is larger than %d bytes", MaxSnapshot)
	}
	err = s.store.guard.do("write a snapshot", durable.IsFull, func() (err error) { n, err = s.SnapshotSink.Write(b); return err })
	return n, err
}

func (s *snapshotSink) Close() error {
	return s.end(s.store.guard.do("finish a snapshot", durable.IsFull, s.SnapshotSink.Close))
}

func (s *snapshotSink) Cancel() error {
	return s.end(s.store.guard.do("cancel a snapshot", func(error) bool { return true }, s.SnapshotSink.Cancel))
}

// end discards the snapshot if it is unfinished.
func (s *snapshotSink) end(err error) error {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	delete(s.store.writing, s.ID()+unfinished)
	if err != nil {
		s.store.sweep()
	}
	return err
}
