package status

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// A timeIndex records when things entered their current state. The replicated state has the index of the log entry, and
// the history has that entry's time. The history is bounded, so the times that are still needed are kept here for as
// long as the daemon runs.
type timeIndex struct {
	mu      sync.Mutex
	last    uint64               // newest event read
	newest  time.Time            // its time
	at      map[uint64]time.Time // by index
	stopped map[string]time.Time // when a node's services last began to stop, or were off by a stop, a boot or a quarantine
	changed map[uint64]time.Time // when an unfinished change was first shown, by the definition's version
}

// maxTimes is how many times are kept before the unreferenced ones are dropped.
const maxTimes = 8192

// read records the new events in the view's history.
func (b *timeIndex) read(view *state.State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	newest := view.LastEvent()
	if newest <= b.last && b.at != nil { // a view that is older than another caller's has nothing new
		return
	}
	if b.at == nil {
		b.at, b.stopped = map[uint64]time.Time{}, map[string]time.Time{}
	}
	if len(b.at) > maxTimes {
		b.at = referred(view, b.at)
		b.last = 0
	}
	for _, e := range view.Events(b.last + 1) {
		b.at[e.Index], b.newest = e.At, e.At
		if slices.Contains([]string{state.EventNodeDown, state.EventNodeDownComplete, state.EventNodeBoot, state.EventNodeQuarantined}, e.Name) {
			b.stopped[e.Node] = e.At
		}
	}
	b.last = newest
}

// referred returns the times that the state still refers to.
func referred(view *state.State, at map[uint64]time.Time) map[uint64]time.Time {
	out := map[uint64]time.Time{}
	keep := func(index uint64) {
		if t, ok := at[index]; ok {
			out[index] = t
		}
	}
	for _, n := range view.Nodes {
		keep(n.UpSince)
	}
	for _, g := range view.Groups {
		for _, i := range g.Instances {
			keep(i.Since)
		}
	}
	return out
}

// of returns the time of an entry, or nil if it is unknown.
func (b *timeIndex) of(index uint64) *time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return unset.TimeOrNil(b.at[index])
}

// ofNewest returns when the cluster last did anything.
func (b *timeIndex) ofNewest() *time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return unset.TimeOrNil(b.newest)
}

// ofVersion returns when the changes of a definition version were first seen pending.
func (b *timeIndex) ofVersion(version uint64, now time.Time) *time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.changed[version]; !ok {
		if b.changed == nil || len(b.changed) > maxTimes {
			b.changed = map[uint64]time.Time{}
		}
		b.changed[version] = now
	}
	return unset.TimeOrNil(b.changed[version])
}

// ofNode returns when a node entered its current state.
func (b *timeIndex) ofNode(n *state.Node) *time.Time {
	switch {
	case n.Dead != nil:
		return unset.TimeOrNil(n.Dead.At)
	case n.Lost != nil:
		return unset.TimeOrNil(n.Lost.At)
	case n.UpSince != 0:
		return b.of(n.UpSince)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return unset.TimeOrNil(b.stopped[n.Name])
}
