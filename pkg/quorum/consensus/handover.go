package consensus

import (
	"errors"
	"sync"
)

// For a transfer of the leadership, raft v1.8.0 queues a request to the goroutine that sends entries to the follower, and
// does not take it back when the transfer times out. If that goroutine is held up, the next transfer blocks on the full
// queue, and stays blocked beyond the end of the term. Raft then refuses every proposal as "transfer in progress" until
// the process ends, also in later terms. So no transfer follows a failed one until entries have reached the follower.

var errTransferQueued = errors.New("the follower has received no entries since the last attempt")

// failedTransfers remembers the ends of the followers' logs at the last failed transfers of one term.
type failedTransfers struct {
	mu   sync.Mutex // held during a transfer
	term uint64
	ends map[string]uint64
}

// transfer runs one attempt to hand the leadership to any of the followers, unless an earlier one may still be queued.
func (n *Node) transfer(followers []string, attempt func() error) error {
	f, r := &n.transfers, n.raft.Load()
	if !f.mu.TryLock() {
		return errors.New("another attempt is under way")
	}
	defer f.mu.Unlock()
	if term := r.CurrentTerm(); term != f.term {
		f.term, f.ends = term, map[string]uint64{}
	}
	for _, id := range followers {
		if end, failed := f.ends[id]; failed && end < r.LastIndex() && n.trans.follower(id).LastIndex == end {
			return errTransferQueued
		}
	}
	err := attempt()
	for _, id := range followers {
		if delete(f.ends, id); err != nil {
			f.ends[id] = n.trans.follower(id).LastIndex
		}
	}
	return err
}
