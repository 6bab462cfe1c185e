package consensus

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus/boltcheck"
)

// Names in the directory.
const (
	boltName     = "raft.db"
	snapshotsDir = "snapshots" // FileSnapshotStore's own name for it
)

// ErrUntrusted ends each error about a store that cannot be trusted, and tells the operator what to do.
var ErrUntrusted = errors.New("this node's copy of the log cannot be trusted. Keep a copy of the directory for the support, remove the directory, " +
	"and join the node to the cluster again: the other nodes have the data")

// A logFile stores the log, the term and the vote. It is implemented by raft-boltdb or, on AIX, by a store with the
// same layout.
type logFile interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// disk holds the open stores of a directory, or of the repository volume.
type disk struct {
	identity  *Identity     // nil on the volume
	bolt      logFile       // nil on the volume
	volume    VoterStore    // nil in a directory
	tight     chan struct{} // signalled when a snapshot would free space; nil in a directory
	logs      raft.LogStore
	stable    *stableStore
	snapshots *snapshotStore

	records *records          // those of volume
	stamp   func([]*raft.Log) // sees entries before they are stored; nil while no server runs on the store

	unused         bool   // it was made for a server that has never taken part
	snapshotAtOpen uint64 // index of the newest whole snapshot when the directory was opened
}

func (d *disk) close() error {
	if d.volume != nil {
		return d.volume.Close()
	}
	return d.bolt.Close()
}

// openDisk checks the stores and then opens them.
func openDisk(cfg Config, g *guard, t *terms) (*disk, error) {
	if cfg.Existing {
		// Check before creating anything, so that a store that is being removed is not recreated.
		if _, err := LoadIdentity(cfg.Dir); err != nil {
			return nil, err
		}
	} else if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the directory of the log: %w", err)
	}
	path := filepath.Join(cfg.Dir, boltName)
	replaced := wasReplaced(path) // before anything touches the file
	indexes, err := boltcheck.File(path)
	if err != nil {
		return nil, damaged(path, err)
	}
	d := &disk{}
	if d.identity, err = findIdentity(cfg, path, len(indexes) > 0); err != nil {
		return nil, err
	}
	if d.unused = d.identity == nil; !d.unused && d.identity.restored == nil {
		d.identity.restored = replaced
	}
	if d.bolt, err = openBolt(path, d.unused); err != nil {
		return nil, err
	}
	if err := d.open(cfg, g, t, path, indexes); err != nil {
		_ = d.bolt.Close() // nothing was written; report the first error
		return nil, err
	}
	return d, nil
}

// findIdentity reads and checks the identity record of an existing store. It returns nil for a new store.
func findIdentity(cfg Config, path string, entries bool) (*Identity, error) {
	id, err := LoadIdentity(cfg.Dir)
	switch {
	case errors.Is(err, ErrNoIdentity) && entries:
		return nil, fmt.Errorf("%w, but it holds a log; %w", err, ErrUntrusted)
	case errors.Is(err, ErrNoIdentity) && !cfg.Existing:
		return nil, nil
	case err != nil:
		return nil, err
	}
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		return nil, fmt.Errorf("the log %s is missing or empty, although this server has already been a member; %w", path, ErrUntrusted)
	}
	if err = id.check(cfg.ClusterID, cfg.ID, cfg.MachineID); errors.Is(err, errMoved) {
		id.restored, err = err, nil
	}
	return id, err
}

func (d *disk) open(cfg Config, g *guard, t *terms, path string, indexes []uint64) error {
	var err error
	if d.stable, err = openStable(d.bolt, g, t.note); err != nil {
		return damaged(path, err)
	}
	if d.identity == nil {
		if t.highest() > 0 {
			return fmt.Errorf("open the log %s: %w, but it holds a term; %w", path, ErrNoIdentity, ErrUntrusted)
		}
		// Create the record after the log file: a crash in between just starts afresh, whereas a record without a log
		// means data loss.
		if d.identity, err = createIdentity(cfg.Dir, cfg.ClusterID, cfg.ID, cfg.MachineID); err != nil {
			return err
		}
	}
	files, err := openFileSnapshots(cfg)
	if err != nil {
		return fmt.Errorf("open the snapshots in %s: %w", filepath.Join(cfg.Dir, snapshotsDir), err)
	}
	d.snapshotAtOpen = newestSnapshot(files)
	if err := checkEntries(d.bolt, indexes, d.snapshotAtOpen); err != nil {
		return damaged(path, err)
	}
	voter := t.onConfiguration(cfg.ID)
	d.snapshots = newSnapshotStore(files, g, voter)
	inner := raft.LogStore(d.bolt)
	if cfg.logs != nil {
		inner = cfg.logs(inner)
	}
	d.logs, err = raft.NewLogCache(cachedEntries, &logStore{LogStore: inner, guard: g, onConfiguration: voter, disk: d})
	return err
}

// openBolt opens the file. It uses small pages on all systems, because a machine with 64 KiB pages would otherwise
// write 64 KiB for each page that a commit touches. The file is created only for a new server, so removing an existing
// server's store while it opens leaves no empty store behind.
func openBolt(path string, fresh bool) (store logFile, err error) {
	openFile := os.OpenFile
	if !fresh {
		openFile = func(name string, flag int, perm os.FileMode) (*os.File, error) {
			return os.OpenFile(name, flag&^os.O_CREATE, perm)
		}
	}
	err = unpanicked(func() (err error) {
		store, err = openLogFile(path, &bbolt.Options{
			Timeout: time.Second, NoFreelistSync: true, PageSize: 4096, NoStatistics: true, OpenFile: openFile,
			Mlock: host.Resident(), // a page fault on a stalled disk would stop the whole daemon
		})
		return err
	})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("open the log %s: another process holds it; is the daemon already running?", path)
	case err != nil && (errors.Is(err, os.ErrPermission) || errors.As(err, new(*os.PathError))):
		return nil, fmt.Errorf("open the log: %w; check that the directory is writable and the disk is not full", err)
	case err != nil:
		return nil, damaged(path, err)
	}
	return store, nil
}

func damaged(path string, err error) error {
	return fmt.Errorf("the log %s is damaged: %w; %w", path, err, ErrUntrusted)
}

// newestSnapshot returns the index of the newest readable snapshot, or 0 if there is none.
func newestSnapshot(s raft.SnapshotStore) uint64 {
	list, err := s.List()
	if err != nil {
		return 0
	}
	for _, m := range list {
		if _, r, err := s.Open(m.ID); err == nil { // reads the whole snapshot and verifies its checksum
			_ = r.Close()
			return m.Index
		}
	}
	return 0
}

// checkEntries reads every entry after the newest snapshot; none may be missing or damaged. Earlier entries may have
// gaps, left by the installation of a snapshot.
func checkEntries(s raft.LogStore, indexes []uint64, snapshot uint64) error {
	next := snapshot + 1
	for _, i := range indexes {
		if i <= snapshot {
			continue
		}
		if i != next {
			return fmt.Errorf("entries %d to %d are missing (the newest whole snapshot ends at %d)", next, i-1, snapshot)
		}
		next = i + 1
		if err := checkEntry(s, i); err != nil {
			return err
		}
	}
	return nil
}

func checkEntry(s raft.LogStore, index uint64) error {
	var l raft.Log
	err := unpanicked(func() error { return s.GetLog(index, &l) })
	switch {
	case err != nil:
		return fmt.Errorf("entry %d cannot be read: %w", index, err)
	case l.Index != index || l.Type > raft.LogConfiguration:
		return fmt.Errorf("entry %d is damaged", index)
	case l.Type == raft.LogConfiguration:
		return unpanicked(func() error { raft.DecodeConfiguration(l.Data); return nil })
	case l.Type == raft.LogCommand:
		return checkCommand(&l)
	}
	return nil
}

func votesIn(c raft.Configuration, id string) bool {
	for _, s := range c.Servers {
		if string(s.ID) == id {
			return s.Suffrage == raft.Voter
		}
	}
	return false
}
