package executor

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A Record indicates that an action may be running. It is written before the action's program is executed, and removed
// when the action and all its descendants are known to have exited, so that a new daemon finds every orphan of its
// predecessor (attack A8).
//
// It must outlive the daemon, but not the machine: a record from an earlier boot is void, because no process survives a
// reboot. So it is written but not flushed to disk, and a hung disk does not prevent a group from being stopped.
type Record struct {
	ID         string `json:"id"`
	Marker     string `json:"marker"` // names the action's cgroup, and is set in its processes' environment
	Group      string `json:"group"`
	Kind       Kind   `json:"kind"`
	Resource   string `json:"resource"`
	Op         string `json:"op"`
	Generation uint64 `json:"generation"`
	BootID     string `json:"boot_id"`
	Cgroup     string `json:"cgroup,omitempty"`
	PID        int    `json:"pid,omitempty"`     // of the program itself; 0 until it is executed
	Started    uint64 `json:"started,omitempty"` // process start time in kernel ticks, to detect PID reuse
}

// Scope returns the scope that the action belongs to.
func (r Record) Scope() Scope { return Scope{Group: r.Group, Kind: r.Kind, Name: r.Resource} }

// An ActionLog keeps the records of the actions that may be running, one file each. It is safe for concurrent use.
type ActionLog struct {
	dir  string
	boot string

	mu   sync.Mutex
	mine map[string]Record // started by this process
}

// OpenActionLog opens the directory, creating it if necessary. boot identifies this boot of the machine. The caller
// must ensure that only one process uses the directory at a time.
func OpenActionLog(dir, boot string) (*ActionLog, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the directory of action records: %w", err)
	}
	// A record left half-written when the daemon died belongs to an action that never started.
	stale, err := filepath.Glob(filepath.Join(dir, ".new-*"))
	if err != nil {
		return nil, err
	}
	for _, f := range stale {
		_ = os.Remove(f)
	}
	return &ActionLog{dir: dir, boot: boot, mine: map[string]Record{}}, nil
}

// Begin writes the record. If it returns nil, the record outlives this process, however the process exits.
func (l *ActionLog) Begin(r Record) error {
	r.BootID = l.boot
	l.mu.Lock()
	l.mine[r.ID] = r
	l.mu.Unlock()
	if err := l.write(r); err != nil {
		l.mu.Lock()
		delete(l.mine, r.ID)
		l.mu.Unlock()
		return fmt.Errorf("record action %s of %s before its start: %w", r.Op, r.Scope(), err)
	}
	return nil
}

// Executed adds the process ID. It helps to find the process, but nothing depends on it.
func (l *ActionLog) Executed(id string, pid int, started uint64) {
	l.mu.Lock()
	r, ok := l.mine[id]
	if ok {
		r.PID, r.Started = pid, started
		l.mine[id] = r
	}
	l.mu.Unlock()
	if ok {
		_ = l.write(r)
	}
}

// End removes the record, once the action and its descendants have exited or live on as an application.
func (l *ActionLog) End(id string) error {
	l.mu.Lock()
	delete(l.mine, id)
	l.mu.Unlock()
	err := os.Remove(l.path(id))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// Pending lists the existing records, ordered by ID. Records from an earlier boot are removed, because no process
// survives a reboot. An unreadable record is an error, because it may belong to an orphan.
func (l *ActionLog) Pending() ([]Record, error) {
	entries, err := os.ReadDir(l.dir)
	if err != nil {
		return nil, fmt.Errorf("read the action records: %w", err)
	}
	var out []Record
	var errs []error
	for _, e := range entries {
		name := e.Name()
		if strings.HasPrefix(name, ".new-") || !strings.HasSuffix(name, ".json") {
			continue
		}
		r, err := l.read(filepath.Join(l.dir, name))
		switch {
		case errors.Is(err, os.ErrNotExist): // finished in the meantime
		case err != nil:
			errs = append(errs, err)
		case r.BootID != l.boot:
			_ = os.Remove(filepath.Join(l.dir, name))
		default:
			out = append(out, r)
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].ID < out[j].ID })
	return out, errors.Join(errs...)
}

// Orphans lists the pending records of actions that this process did not start.
func (l *ActionLog) Orphans() ([]Record, error) {
	all, err := l.Pending()
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []Record
	for _, r := range all {
		if _, ok := l.mine[r.ID]; !ok {
			out = append(out, r)
		}
	}
	return out, err
}

// running lists the unfinished actions in a scope that this process started.
func (l *ActionLog) running(s Scope) []Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []Record
	for _, r := range l.mine {
		if r.Scope() == s {
			out = append(out, r)
		}
	}
	return out
}

func (l *ActionLog) path(id string) string {
	return filepath.Join(l.dir, id+".json")
}

// write replaces the record's file atomically.
func (l *ActionLog) write(r Record) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	tmp := filepath.Join(l.dir, ".new-"+filepath.Base(l.path(r.ID)))
	if err := durable.Retry(tmp, func() error { return os.WriteFile(tmp, data, 0o600) }); err != nil {
		return err
	}
	// A record that was removed in the meantime must not reappear, so the rename holds the lock under which End removes
	// it.
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.mine[r.ID]; !ok {
		return os.Remove(tmp)
	}
	return os.Rename(tmp, l.path(r.ID))
}

func (l *ActionLog) read(path string) (Record, error) {
	var r Record
	data, err := readFileBounded(path)
	if err != nil {
		return r, err
	}
	if len(data) == 0 {
		return r, nil // power failed before the content reached the disk; only records of an earlier boot can be empty
	}
	if err := json.Unmarshal(data, &r); err != nil {
		return r, fmt.Errorf("the action record %s is damaged (%w): make sure that no process of that action runs, then remove the "+
			"file", path, err)
	}
	return r, nil
}
