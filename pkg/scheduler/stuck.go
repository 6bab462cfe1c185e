package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// What makes a release fail often passes: a backup that had a file open, a disk that did not answer. So the node tries again by itself.
//
// This cannot give a group to two nodes. A try only stops things, and says nothing to the log: the instance stays held and in ERROR. It
// becomes free as after any release, when the node has seen everything stopped, stored the tombstone and reported that. The log still knows
// what the release was for, so the group then goes where it was meant to go.

const (
	releasePause     = 5 * time.Second // after the first failure; it doubles
	releasePauseMost = time.Minute
)

// ReleaseTries are a node's failed tries to release a group.
type ReleaseTries struct {
	Count int
	Next  lease.Instant // not before then is it tried again
}

// Failed counts a try that has just failed.
func (r ReleaseTries) Failed(now lease.Instant) ReleaseTries {
	return ReleaseTries{Count: r.Count + 1, Next: now.Add(min(releasePause<<min(r.Count, 10), releasePauseMost))}
}

// releasesAgain reports whether a failed release is tried again now. Not on an old state, in which a group that runs well may still be in
// ERROR; not while the operator has suspended the group; and not while a group runs that must stop before this one.
func releasesAgain(v *state.State, name string, tries ReleaseTries, local *LocalView) bool {
	if tries.Count == 0 || local.Now < tries.Next || !local.CaughtUp || v.Groups[name].Suspended {
		return false
	}
	m := newModel(v, time.Time{})
	g := &m.groups[m.grpIdx[name]]
	return g.def.Concurrent() && m.isOnline(g) || m.stopsBefore(g) == ""
}
