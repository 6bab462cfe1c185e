package consensus

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Raft's main loop writes to the store itself, so it blocks when the disk does. This file holds the code that keeps
// running meanwhile.

// Stalled reports whether this server's store is stalled, and how long its oldest call has been running.
func (n *Node) Stalled() (d time.Duration, ok bool) {
	d = n.guard.open.Stalled()
	return d, d > 0
}

// Stalls returns what this server knows about stalls on all servers. It does not block.
func (n *Node) Stalls() StallReport {
	leader, _ := n.Leader()
	return n.stalls.Report(leader, n.uncommitted())
}

// slowAfter returns how long a call of the store may take before the store is said to stall.
func slowAfter(p lease.Params) time.Duration { return max(time.Second, 2*p.RaftElection) }

func (n *Node) newWatch() *stallWatch {
	return newStallWatch(stallConfig{
		Self: n.cfg.ID, Place: n.cfg.place(), Calls: n.guard.open, Log: n.log, Wait: min(n.cfg.Params.RaftElection, stallInterval),
		Ask: n.probe, Write: n.disk.stable.testWrite, Go: n.spawn,
		Servers: func() (all, voting []string) {
			servers := n.Configuration()
			for _, s := range servers {
				all = append(all, s.ID)
			}
			if leader, _ := n.Leader(); len(all) == 0 && leader != "" { // the log is still empty, but its vote may count
				all = []string{leader}
			}
			return all, voters(servers)
		},
	})
}

// probe sends a probe as a confirmation request without a term.
func (n *Node) probe(ctx context.Context, server string, p stallProbe) (*stallResult, error) {
	reply, err := n.cfg.Ask(ctx, server, ConfirmRequest{ClusterID: n.cfg.ClusterID, Leader: n.cfg.ID, Probe: &p})
	if err == nil && (reply.ServerID != server || reply.Term == 0) {
		err = errors.New("the server takes no part")
	}
	return reply.Probe, err
}

// bearStalls terminates the process when its store alone has stalled for too long.
func (n *Node) bearStalls() {
	if err := n.stalls.Bear(n.ctx, n.uncommitted); err != nil {
		n.guard.fail(err.Error())
	}
}

// A contact is a heartbeat that raft could not process.
type contact struct {
	leader string
	term   uint64
	at     time.Time
}

// errStalled refuses a message. An older sender recognises it by its text.
var errStalled = errors.New(problem.ReleasedStoreStalls)

// answerForRaft answers a message that the main loop has not accepted because it is waiting for the store, and reports
// whether it did so.
//
// Heartbeats are acknowledged. That promises nothing about the disk: it only keeps the sender from stepping down, and
// none of our leases depends on raft's. All other messages are refused, so that neither connections nor stale requests
// pile up here.
func (n *Node) answerForRaft(rpc raft.RPC) bool {
	r := n.raft.Load()
	if r == nil || n.guard.open.Longest() < offerTime {
		return false
	}
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || !heartbeat(req) {
		if _, stalled := n.Stalled(); !stalled {
			return false
		}
		if rpc.Reader != nil {
			_, _ = io.Copy(io.Discard, rpc.Reader) // otherwise the rest of a snapshot would be read as the next message
		}
		rpc.Respond(nil, errStalled)
		return true
	}
	term := n.terms.highest()
	if last := n.beside.Load(); req.Term >= term && (last == nil || req.Term >= last.term) {
		n.beside.Store(&contact{string(req.ID), req.Term, time.Now()})
		n.terms.outlived(req.Term)
	}
	self := []byte(n.cfg.ID)
	rpc.Respond(&raft.AppendEntriesResponse{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self,
		Term: max(term, req.Term), LastLog: r.LastIndex(), Success: req.Term >= term}, nil)
	return true
}

// missed returns the last heartbeat answered on raft's behalf if it is newer than raft's last contact, and nil
// otherwise.
func (n *Node) missed() *contact {
	r, c := n.raft.Load(), n.beside.Load()
	if c == nil {
		return nil
	}
	if term := r.CurrentTerm(); c.term > term || c.term == term && c.at.After(r.LastContact()) {
		return c
	}
	return nil
}
