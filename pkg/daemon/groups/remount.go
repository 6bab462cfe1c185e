package groups

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A file system of FILESYSTEM=ALL that nobody misses is no reason to stop its group, even if it cannot be mounted
// again. The service works without it. And if the file system is damaged, no other node could start the group at all.
// So each volume group has its own record of these attempts, which never counts towards a move.

const (
	remountSource = "remount"
	// The pause doubles with each failure, because an attempt may check the whole file system.
	remountPause    = 10 * time.Second
	remountPauseMax = 5 * time.Minute
)

// splitSpare separates the losses that a group can tolerate from its other findings. It can tolerate none while an
// application is down and waits for them.
func splitSpare(list []Finding, applicationWaits bool) (spare, rest []Finding) {
	for _, f := range list {
		if f.spare && !applicationWaits {
			spare = append(spare, f)
		} else {
			rest = append(rest, f)
		}
	}
	return spare, rest
}

// remountDue reports whether it is time for the next attempt.
func (b *lossRecord) remountDue(now lease.Instant) bool {
	if b.failures == 0 {
		return true
	}
	return now.Sub(b.retry) >= min(remountPause<<min(b.failures-1, 10), remountPauseMax)
}

// nextRemount returns the first spare file systems whose attempt is due.
func (b *ResourceBoard) nextRemount(spare []Finding, generation uint64, now lease.Instant) (Finding, bool) {
	for _, f := range spare {
		k := b.recordOf(f.key(), generation)
		if k.remounts = true; k.remountDue(now) {
			return f, true
		}
	}
	return Finding{}, false
}

// remountConcerns lists the failed attempts, and forgets those whose file systems are back or were removed.
func (b *ResourceBoard) remountConcerns(list []Finding, node string) (out []concern.Concern) {
	maps.DeleteFunc(b.books, func(key string, k *lossRecord) bool {
		return k.remounts && !slices.ContainsFunc(list, func(f Finding) bool { return f.key() == key })
	})
	for _, f := range list {
		if k := b.books[f.key()]; f.spare && k != nil && k.failed != "" {
			out = append(out, concern.Of(problem.RemountFailed.About(f.R.Name).In(f.R.Group).On(node).Because(k.failed)))
		}
	}
	return out
}

// failedRemount describes a file system that is needed now, and that could not be mounted while it was spare.
func (b *ResourceBoard) failedRemount(list []Finding, generation uint64) string {
	for _, f := range list {
		if k := b.books[f.key()]; f.Is == IsGone && k != nil && k.remounts && k.generation == generation && k.failed != "" {
			return f.Why + ", the group needs it now, and the cluster cannot mount it: " + k.failed
		}
	}
	return ""
}
