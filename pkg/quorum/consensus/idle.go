package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// An idle log must not wear out its disks, and yet notice at once that it could store nothing. So each server checks
// its store without writing, and the leader commits an empty entry only when that has a purpose.
//
// Why two nodes still cannot hold one group. No lease rests on these entries. Their stamps protect committed commands
// (parted.go), and each command is still followed by one. They also show that a store was restored from a snapshot, although
// nothing was decided since (Aged). That needs a write now and then.

const (
	checkEvery = time.Second
	// writeEvery also bounds the time for which a disk goes unnoticed if it answers reads, but takes no writes.
	writeEvery = 12 * time.Second
	// mostAged bounds the search of Aged.
	mostAged = 32
)

// A stampEntry is the last empty entry of a lead, if all before it were committed when it was written. Only keepChecking uses it.
type stampEntry struct {
	index uint64
	at    time.Time
}

// keepChecking touches the store every second, so that the guard sees a disk that hangs.
func (n *Node) keepChecking() {
	check := openDiskCheck(n.cfg.Dir)
	defer check.close()
	for sleep.For(n.ctx, sleep.UntilTick(checkEvery)) == nil {
		if n.guard.try("check the disk", check.run) != nil {
			_ = n.disk.stable.testWrite() // the guard judges a failure
		}
		if l := n.current.Load(); l != nil && l.Ctx.Err() == nil {
			l.keepCommitting()
		}
	}
}

// keepCommitting commits an empty entry (a raft barrier, which the FSM never sees) if an entry lacks its stamp, or if it
// is in doubt whether one could be committed.
func (l *Lead) keepCommitting() {
	n, r := l.node, l.node.raft.Load()
	due := time.Since(l.stamp.at) >= writeEvery-checkEvery/2
	if due || r.LastIndex() != l.stamp.index || n.Unanswered() || len(n.Stalls().Stores) > 0 {
		committed := r.CommitIndex()
		f, err := n.await(l.Ctx, func() raft.Future { return r.Barrier(checkEvery) })
		if err != nil || n.terms.highest() != l.Term { // terms only increase, so otherwise the entry belongs to this one
			return
		}
		if index := f.(raft.IndexFuture).Index(); index == committed+1 {
			l.stamp = stampEntry{index, time.Now()}
		}
	}
	l.lastCommit.Store(int64(n.now()))
}

// Aged returns the newest entry that the last one's leader has written a whole pause before it, or 0 if that is not among the
// last few. A server that was receiving the log has stored it.
func (n *Node) Aged() uint64 {
	var last, l raft.Log
	end, err := n.disk.logs.LastIndex()
	if err != nil || end == 0 || n.disk.logs.GetLog(end, &last) != nil {
		return 0
	}
	for i := end - 1; i > 0 && i+mostAged > end && n.disk.logs.GetLog(i, &l) == nil && l.Term == last.Term; i-- {
		if !l.AppendedAt.IsZero() && last.AppendedAt.Sub(l.AppendedAt) >= writeEvery-checkEvery {
			return i
		}
	}
	return 0
}
