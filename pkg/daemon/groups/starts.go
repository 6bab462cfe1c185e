package groups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Starts records the groups that this boot has begun to start, or has adopted, and has not seen stopped since. A log that
// was restored from snapshots may have forgotten them, and a probe cannot tell: it may fail on a node that runs the
// group, and on one that never had it.
//
// That log may also have an older definition, in which the same resources belong to another group. So each group is
// recorded with its exclusive resources (cluster.Thing.Holds).
//
// The record outlasts the daemon and the renewal of its log. It is void after a boot, so it lies in the run directory
// and is not flushed. It is safe for concurrent use.
type Starts struct {
	path, boot string
	log        *slog.Logger

	writing sync.Mutex // held during a write; the loop never takes it

	mu       sync.Mutex
	groups   map[string][]string
	leftOver []string // see Groups.LeaveLog
	restarts map[string]restartDone
	partial  bool // an earlier daemon of this boot may have started groups that are missing here
	unstored bool
}

// A restartDone names a group's last state.Restart that has started all its applications. A later daemon of the boot
// only waits for their monitors.
type restartDone struct {
	Generation uint64 `json:"generation"`
	Number     uint64 `json:"number"`
}

type startsFile struct {
	Restarts map[string]restartDone `json:"restarts,omitempty"`
	Boot     string                 `json:"boot"`
	Groups   map[string][]string    `json:"groups"`
	LeftOver []string               `json:"left_over,omitempty"`
	Partial  bool                   `json:"partial,omitempty"`
}

// OpenStarts reads what earlier daemons of the boot have recorded.
func OpenStarts(path, boot string, log *slog.Logger) *Starts {
	s := &Starts{path: path, boot: boot, log: log, groups: map[string][]string{}, restarts: map[string]restartDone{}, partial: true}
	var f startsFile
	if b, err := os.ReadFile(path); err == nil && json.Unmarshal(b, &f) == nil && f.Boot == boot {
		s.partial, s.leftOver = f.Partial, f.LeftOver
		maps.Copy(s.groups, f.Groups)
		maps.Copy(s.restarts, f.Restarts)
	}
	return s
}

func (s *Starts) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.groups))
}

// mayHave reports whether this boot may have started a group that was not seen stopped since.
func (s *Starts) mayHave(group string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.groups[group]
	return known || s.partial
}

// add, drop and follow report whether they have changed the record.
func (s *Starts) add(group string, holds ...string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.groups[group]
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(old, holds))))
	if known && len(all) == len(old) {
		return false
	}
	s.groups[group], s.unstored = all, true
	return true
}

func (s *Starts) drop(group string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.groups[group]
	delete(s.groups, group)
	delete(s.restarts, group)
	s.unstored = s.unstored || known
	return known
}

// follow takes the exclusive resources of each group of a new definition. A recorded resource goes to the group that has
// it now, which then counts as started. A recorded group gains its new resources, because a change starts them.
func (s *Starts) follow(defined map[string][]string) bool {
	owner := map[string]string{}
	for group, holds := range defined {
		for _, h := range holds {
			owner[h] = group
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[string][]string{}
	for group, holds := range s.groups {
		next[group] = append(next[group], defined[group]...)
		for _, h := range holds {
			to := cmp.Or(owner[h], group)
			next[to] = append(next[to], h)
		}
	}
	for group, holds := range next {
		next[group] = slices.Compact(slices.Sorted(slices.Values(holds)))
	}
	changed := !maps.EqualFunc(s.groups, next, slices.Equal)
	s.groups, s.unstored = next, s.unstored || changed
	return changed
}

// noteRestarted writes the file too, so the loop must not call it.
func (s *Starts) noteRestarted(group string, r restartDone) {
	s.mu.Lock()
	s.restarts[group], s.unstored = r, true
	s.mu.Unlock()
	s.store()
}

func (s *Starts) hasRestarted(group string, r restartDone) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.restarts[group] == r
}

func (s *Starts) left() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leftOver
}

func (s *Starts) setLeft(keys []string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed := !slices.Equal(s.leftOver, keys)
	s.leftOver, s.unstored = keys, s.unstored || changed
	return changed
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
	f, due := startsFile{Boot: s.boot, Groups: maps.Clone(s.groups), Restarts: maps.Clone(s.restarts), LeftOver: s.leftOver, Partial: s.partial}, s.unstored
	s.unstored = false
	s.mu.Unlock()
	if !due {
		return
	}
	b, err := json.Marshal(f)
	if err == nil {
		err = durable.Replace(s.path, b)
	}
	if err != nil {
		if left := os.Remove(s.path); !errors.Is(left, fs.ErrNotExist) {
			err = errors.Join(err, left)
		}
		s.log.Warn("cannot record which groups this node has started", "error", err)
	}
}

// exclusive lists the group's resources that only one node may have.
func (gs *Groups) exclusive(d *cluster.Definition, group string) []cluster.Thing {
	g := d.GroupOn(group, gs.Name())
	if g == nil {
		return nil
	}
	return slices.DeleteFunc(d.Things(g), func(t cluster.Thing) bool { return t.Holds == "" })
}

func (gs *Groups) holdsOf(d *cluster.Definition, group string) (holds []string) {
	for _, t := range gs.exclusive(d, group) {
		holds = append(holds, t.Holds)
	}
	return holds
}

// noteStarted and noteStopped change the record at once, and its file soon.
func (gs *Groups) noteStarted(view *state.State, name string) {
	gs.Get(name).unstopped = true
	if gs.needs.Starts.add(name, gs.holdsOf(view.Definition, name)...) {
		gs.storeStarts()
	}
}

func (gs *Groups) noteStopped(name string) {
	gs.Get(name).unstopped = false
	if gs.needs.Starts.drop(name) {
		gs.storeStarts()
	}
}

// followStarts applies the record to the first definition of this process, and to each new one.
func (gs *Groups) followStarts(d *cluster.Definition) {
	if len(gs.needs.Starts.names()) == 0 {
		return
	}
	defined := map[string][]string{}
	for _, g := range d.ResourceGroups {
		defined[g.Name] = gs.holdsOf(d, g.Name)
	}
	if gs.needs.Starts.follow(defined) {
		gs.storeStarts()
	}
	for _, name := range gs.needs.Starts.names() {
		if g := gs.Get(name); !g.unstopped {
			g.unstopped, g.SeenAt = true, 0 // only a new probe can end that
		}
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
			gs.noteStarted(view, name)
		}
	}
}
