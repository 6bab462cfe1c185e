package groups

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/scheduler/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Starts records the groups that this boot has begun to start, or has adopted, and has not seen stopped since. A log that
// was restored from snapshots may have forgotten them, and a probe cannot tell: it may fail on a node that runs the
// group, and on one that never had it.
//
// The record outlasts the daemon and the renewal of its log. It is void after a boot, so it lies in the run directory
// and is not flushed. It is safe for concurrent use.
type Starts struct {
	path, boot string
	log        *slog.Logger

	writing sync.Mutex // held during a write; the loop never takes it

	mu       sync.Mutex
	groups   map[string]bool
	partial  bool // an earlier daemon of this boot may have started groups that are missing here
	unstored bool
}

type startsFile struct {
	Boot    string   `json:"boot"`
	Groups  []string `json:"groups"`
	Partial bool     `json:"partial,omitempty"`
}

// OpenStarts reads what earlier daemons of the boot have recorded.
func OpenStarts(path, boot string, log *slog.Logger) *Starts {
	s := &Starts{path: path, boot: boot, log: log, groups: map[string]bool{}, partial: true}
	var f startsFile
	if b, err := os.ReadFile(path); err == nil && json.Unmarshal(b, &f) == nil && f.Boot == boot {
		s.partial = f.Partial
		for _, g := range f.Groups {
			s.groups[g] = true
		}
	}
	return s
}

func (s *Starts) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.groups))
}

// set reports whether it has changed the record.
func (s *Starts) set(group string, started bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups[group] == started {
		return false
	}
	if s.unstored = true; started {
		s.groups[group] = true
	} else {
		delete(s.groups, group)
	}
	return true
}

// isPartial takes a deadman that is not armed as proof that nothing is missing, because every start arms it.
func (s *Starts) isPartial(armed bool) (partial, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if changed = s.partial && !armed; changed {
		s.partial, s.unstored = false, true
	}
	return s.partial, changed
}

// store writes the record as it is by then. A failure must not prevent a start. The file is removed instead, so that
// the next daemon knows that it cannot rely on it.
func (s *Starts) store() {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	f, due := startsFile{Boot: s.boot, Groups: slices.Sorted(maps.Keys(s.groups)), Partial: s.partial}, s.unstored
	s.unstored = false
	s.mu.Unlock()
	if !due {
		return
	}
	b, err := json.Marshal(f)
	if err == nil {
		err = os.WriteFile(s.path+".new", b, 0o600)
	}
	if err == nil {
		err = os.Rename(s.path+".new", s.path)
	}
	if err != nil {
		if left := os.Remove(s.path); !errors.Is(left, fs.ErrNotExist) {
			err = errors.Join(err, left)
		}
		s.log.Warn("cannot record which groups this node has started", "error", err)
	}
}

// noteStarted changes the record at once, and its file soon.
func (gs *Groups) noteStarted(name string, started bool) {
	gs.Get(name).unstopped = started
	if gs.needs.Starts.set(name, started) {
		gs.storeStarts()
	}
}

func (gs *Groups) storeStarts() { gs.Go(func(context.Context) { gs.needs.Starts.store() }) }

// InheritStarts makes up for an earlier daemon that has armed the deadman and left no record, as those of older releases
// do. It takes a group for started if anything says so, unless the group is seen stopped: the log, that daemon's
// account, or the fact that this node has parted from the log. Call it only while the deadman's state is known.
func (gs *Groups) InheritStarts(view *state.State, armed, parted bool) {
	partial, changed := gs.needs.Starts.isPartial(armed)
	if changed {
		gs.storeStarts()
	}
	n := view.Node(gs.Name())
	if !partial || n == nil {
		return
	}
	for _, name := range view.GroupNames() {
		i := view.Instance(name, gs.Name())
		named := n.Unaccounted != nil && slices.Contains(n.Unaccounted.Groups, name)
		if (i.Held && i.Incarnation == gs.Shared.Incarnation || named || parted) && gs.Get(name).Seen() != nodeplan.SeenStopped {
			gs.noteStarted(name, true)
		}
	}
}
