package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// A Voter is the repository voter: an ordinary server of the log, with a real FSM and the usual timeouts, that stores
// its records on the repository volume and runs on one host at a time. Safety does not depend on there being only one.
// The volume's slots are re-read before any write counts and before any answer is sent, so a host whose claim was taken
// over is no longer believed.
//
// A promise could escape in four places. LogStore, StableStore and SnapshotStore return only after the write and the
// re-read, which also covers the voter's vote for itself and the count of its own copy of an entry. And no answer to a
// message, including term confirmations, is sent before a re-read that began after its content was read.
//
// The voter stands only when it has to (see bystander), and leads only to hand over; it grants and proposes nothing.
type Voter struct{ n *Node }

const (
	// handOverLimit is how long the voter may be leader, unless the tolerance allows for slower nodes. Without it, a
	// leader whose volume hangs would lead for ever.
	handOverLimit = 2 * time.Second
	// handOverPause is the delay between two attempts.
	handOverPause = 20 * time.Millisecond
	// watchInterval is how often an idle voter checks for a higher ballot.
	watchInterval = time.Second

	// roomPause is the delay between two snapshots taken to free space.
	roomPause = time.Second

	voterCommitTimeout = 50 * time.Millisecond // it sends no notices of commit
	voterThreshold     = 1024
	voterTrailing      = 256
)

// OpenVoter starts the repository voter on a volume that was claimed. Config.Dir must be empty; Config.ID contains the
// volume's format UUID, so that a volume which was reformatted is another server. A volume without records belongs to a
// voter that has not taken part yet and waits for a leader to add it: it never founds a cluster. The Voter closes the
// store.
func OpenVoter(cfg Config, store VoterStore) (*Voter, error) {
	if cfg.Dir != "" {
		return nil, errors.New("open the repository voter: it has no directory")
	}
	unset.Default(&cfg.StoreTimeout, slowAfter(cfg.Params))
	unset.Default(&cfg.CommitTimeout, voterCommitTimeout)
	unset.Default(&cfg.SnapshotThreshold, voterThreshold)
	unset.Default(&cfg.TrailingLogs, voterTrailing)
	n, err := open(cfg, store)
	if err != nil {
		return nil, err
	}
	n.spawn(n.watchClaim)
	n.spawn(n.watchRoom)
	return &Voter{n}, nil
}

// Confirm is the voter's side of a round of term confirmation. Like every answer, it passes through the gate.
func (v *Voter) Confirm(req ConfirmRequest) ConfirmReply { return v.n.Confirm(req) }

// LastEntry calls Node.LastEntry.
func (v *Voter) LastEntry() (index, term uint64, err error) { return v.n.LastEntry() }

// Tail calls Node.Tail.
func (v *Voter) Tail(f func(index, term uint64, data []byte)) error { return v.n.Tail(f) }

// Aged calls Node.Aged.
func (v *Voter) Aged() uint64 { return v.n.Aged() }

// Committed calls Node.Committed.
func (v *Voter) Committed() uint64 { return v.n.Committed() }

// Voter calls Node.Voter.
func (v *Voter) Voter() bool { return v.n.Voter() }

// Leader calls Node.Leader.
func (v *Voter) Leader() (id string, term uint64) { return v.n.Leader() }

// Configuration calls Node.Configuration.
func (v *Voter) Configuration() []Server { return v.n.Configuration() }

// Stats is Node.Stats.
func (v *Voter) Stats() Stats { return v.n.Stats() }

// Close stops the voter and releases the claim. A voter that has parted from the log empties it first.
func (v *Voter) Close() error { return v.n.Close() }

// watchClaim detects a takeover of the claim while the voter is idle.
func (n *Node) watchClaim() {
	for {
		if idle := n.gate.idle(); idle >= watchInterval {
			if !n.gate.pass() {
				return
			}
		} else if sleep.For(n.ctx, watchInterval-idle) != nil {
			return
		}
	}
}

// watchRoom takes a snapshot when the log fills much of the volume, because raft counts entries but ignores their size.
func (n *Node) watchRoom() {
	for {
		select {
		case <-n.disk.tight:
			if err := n.raft.Load().Snapshot().Error(); err != nil {
				n.log.Debug("a snapshot to make room on the volume", "error", err)
			}
		case <-n.ctx.Done():
			return
		}
		if sleep.For(n.ctx, roomPause) != nil {
			return
		}
	}
}

// handOver transfers leadership that the voter has won to a node. If the voter won because its log was the newest, the
// node receives the log first. If the transfer does not finish in time, the voter exits and the host restarts it.
func (n *Node) handOver(ctx context.Context) {
	n.log.Info("the repository voter leads; handing the leadership to a node")
	limit := max(handOverLimit, n.cfg.Limits().RoundTrip)
	stop := sleep.AfterAwake(limit, func() {
		if ctx.Err() == nil {
			n.guard.fail(fmt.Sprintf("the repository voter has led for %v and no node could take over, so the process ends", limit))
		}
	})
	defer stop()
	for ctx.Err() == nil {
		if to, _ := n.successor(); to != "" {
			if err := n.TransferLeadership(ctx, to); err != nil {
				n.log.Debug("hand the leadership over", "to", to, "error", err)
			}
		}
		if sleep.For(ctx, handOverPause) != nil {
			return
		}
	}
}

// successor returns the responsive voter with the longest log among those that may lead, or "" if none responds. able
// is the number of such voters.
func (n *Node) successor() (best string, able int) {
	var longest uint64
	followers := n.trans.followers()
	for _, id := range voters(n.Configuration()) {
		f, ok := followers[id]
		fresh := ok && f.Contact != lease.Instant(0) && n.now().Sub(f.Contact) < n.cfg.allow(n.cfg.Params.RaftHeartbeat, 1, id)
		if !fresh || !n.cfg.mayLead(id) {
			continue
		}
		if able++; best == "" || f.LastIndex > longest {
			best, longest = id, f.LastIndex
		}
	}
	return best, able
}
