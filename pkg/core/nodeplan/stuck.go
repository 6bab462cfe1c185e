package nodeplan

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The cause of a failed release is often transient, such as a backup that had a file open or a disk that did not
// answer. So the node retries automatically.
//
// This cannot give a group to two nodes. A retry only stops things and writes nothing to the log, so the instance stays
// held and in ERROR. It becomes free as after any release, once the node has seen everything stopped, stored the
// tombstone and reported that. The log still knows the purpose of the release, so the group then goes where it was
// meant to go.

const (
	releasePause     = 5 * time.Second // after the first failure; it doubles
	releasePauseMost = time.Minute
)

// ReleaseTries tracks a node's failed attempts to release a group.
type ReleaseTries struct {
	Count int
	Next  lease.Instant // earliest time of the next attempt
}

// Failed counts an attempt that has just failed.
func (r ReleaseTries) Failed(now lease.Instant) ReleaseTries {
	return ReleaseTries{Count: r.Count + 1, Next: now.Add(min(releasePause<<min(r.Count, 10), releasePauseMost))}
}

// releasesAgain reports whether a failed release is retried now. It is not retried on a stale state, in which a healthy
// group may still be in ERROR, nor while the operator has suspended the group, nor while a group that must stop first
// is running.
func (l *localPlan) releasesAgain(name string, tries ReleaseTries) bool {
	if tries.Count == 0 || l.before(tries.Next) || !l.view.CaughtUp || l.v.Groups[name].Suspended {
		return false
	}
	return !scheduler.StopWaits(l.v, name)
}
