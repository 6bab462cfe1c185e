package consensus

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// AddNonvoter adds a server that receives the log but does not vote. Like the other membership changes, it waits for
// the commit and returns the same errors as Propose. Only the leader can change membership, one change at a time.
func (n *Node) AddNonvoter(ctx context.Context, id string) error {
	return n.change(ctx, "add the server "+id, func(r *raft.Raft) raft.IndexFuture {
		return r.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), 0, enqueueTimeout)
	})
}

// AddVoter promotes a non-voter. The caller chooses the server and checks that it has caught up (see package voting).
func (n *Node) AddVoter(ctx context.Context, id string) error {
	if _, known := n.member(id); !known {
		return fmt.Errorf("give server %s a vote: it is not a member yet; add it without a vote first", id)
	}
	return n.change(ctx, "give a vote to server "+id, func(r *raft.Raft) raft.IndexFuture {
		return r.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, enqueueTimeout)
	})
}

// Demote removes a server's vote. The server keeps receiving the log. A leader that demotes itself steps down.
func (n *Node) Demote(ctx context.Context, id string) error {
	return n.change(ctx, "take the vote of server "+id, func(r *raft.Raft) raft.IndexFuture {
		return r.DemoteVoter(raft.ServerID(id), 0, enqueueTimeout)
	})
}

// Remove removes a server from the configuration.
func (n *Node) Remove(ctx context.Context, id string) error {
	return n.change(ctx, "remove the server "+id, func(r *raft.Raft) raft.IndexFuture {
		return r.RemoveServer(raft.ServerID(id), 0, enqueueTimeout)
	})
}

func (n *Node) change(ctx context.Context, what string, call func(*raft.Raft) raft.IndexFuture) error {
	r := n.raft.Load()
	if r.State() != raft.Leader {
		return fmt.Errorf("%s: %w", what, ErrNotLeader)
	}
	if _, err := n.await(ctx, func() raft.Future { return call(r) }); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func (n *Node) member(id string) (Server, bool) {
	for _, s := range n.Configuration() {
		if s.ID == id {
			return s, true
		}
	}
	return Server{}, false
}

// TransferLeadership transfers leadership to the given server, or to the voter with the newest log if to is empty, and
// waits for the transfer. It may fail if the target is slow; this server then stays leader, and the call may be
// retried.
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	r := n.raft.Load()
	if r.State() != raft.Leader {
		return fmt.Errorf("hand the leadership over: %w", ErrNotLeader)
	}
	if to == n.cfg.ID {
		return fmt.Errorf("hand the leadership over: server %s already has it", to)
	}
	if s, ok := n.member(to); to != "" && (!ok || !s.Voter) {
		return fmt.Errorf("hand the leadership over: server %s does not vote", to)
	}
	followers := []string{to}
	if to == "" {
		followers = slices.DeleteFunc(voters(n.Configuration()), func(id string) bool { return id == n.cfg.ID })
	}
	err := n.transfer(followers, func() error {
		_, err := n.await(ctx, func() raft.Future {
			if to == "" {
				return r.LeadershipTransfer()
			}
			return r.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to))
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("hand the leadership over: %w", err)
	}
	return nil
}
