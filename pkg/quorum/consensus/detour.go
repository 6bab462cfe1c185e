package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The owner may replace the streams to a server by calls (Config.Detour).
//
// Why two nodes still cannot hold one group. Such a message joins those of the streams before any of them is screened,
// and only its real answer counts. It may arrive late or twice, which raft tolerates.

// A Call passes a message to a server's Receive once or more often, and returns an answer to it. It must check the server
// as Config.Dial does, and return when its context is done.
type Call func(ctx context.Context, message []byte) ([]byte, error)

// Entries of pieceSize bytes fit into two Ethernet frames, with the sender's certificate and signature.
const pieceSize, entryWrapping = 1800, 80

// A message has one of raft's requests.
type message struct {
	Append  *raft.AppendEntriesRequest  `codec:"append,omitempty"`
	Vote    *raft.RequestVoteRequest    `codec:"vote,omitempty"`
	PreVote *raft.RequestPreVoteRequest `codec:"pre_vote,omitempty"`
	Stand   *raft.TimeoutNowRequest     `codec:"stand,omitempty"`
	// Term goes with Stand, which has none. A late copy would otherwise depose the leader that the first has made.
	Term uint64 `codec:"term,omitempty"`
}

// A reply is raft's answer to a message.
type reply[R any] struct {
	Response R      `codec:"response"`
	Error    string `codec:"error,omitempty"`
}

// wireForm is shared, because it caches what it learns about the types.
var wireForm codec.MsgpackHandle

func pack[T any](value T) (b []byte, err error) {
	err = codec.NewEncoderBytes(&b, &wireForm).Encode(value)
	return b, err
}

func unpack[T any](b []byte) (value T, err error) {
	err = codec.NewDecoderBytes(b, &wireForm).Decode(&value)
	return value, err
}

func (t *transport) detour(server raft.ServerID) Call {
	if t.node == nil || t.node.cfg.Detour == nil {
		return nil
	}
	return t.node.cfg.Detour(string(server))
}

// exchange sends a message by the detour if there is one, and otherwise by stream.
func exchange[R any](t *transport, server raft.ServerID, m message, resp *R, byStream func() error) error {
	call := t.detour(server)
	if call == nil {
		return byStream()
	}
	body, err := pack(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.node.ctx, t.node.cfg.allow(lease.LossPatience, 1, string(server)))
	defer cancel()
	answer, err := call(ctx, body)
	if err != nil {
		return err
	}
	r, err := unpack[reply[R]](answer)
	if err != nil {
		return fmt.Errorf("read the answer of server %s: %w", server, err)
	}
	if *resp = r.Response; r.Error != "" {
		return errors.New(r.Error)
	}
	return nil
}

// appendEntries sends entries in pieces on a detour. A backlog would otherwise fill so many packets that
// they never all arrive.
func (t *transport) appendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	by := t.NetworkTransport
	if len(req.Entries) > 0 {
		by = t.large
	}
	for rest := req; rest != nil; {
		piece := rest
		if rest = nil; t.detour(id) != nil {
			piece, rest = cutPiece(*piece)
		}
		*resp = raft.AppendEntriesResponse{}
		err := exchange(t, id, message{Append: piece}, resp, func() error { return by.AppendEntries(id, to, piece, resp) })
		if err != nil || !resp.Success {
			return err
		}
	}
	return nil
}

// cutPiece splits a request into two that raft could have sent one after the other. rest is nil if all fits.
func cutPiece(req raft.AppendEntriesRequest) (piece, rest *raft.AppendEntriesRequest) {
	size := 0
	for i, entry := range req.Entries {
		if size += entryWrapping + len(entry.Data); size <= pieceSize || i == 0 {
			continue
		}
		first, last := req, req.Entries[i-1]
		// The follower's later entries may be an older leader's, and it would commit them up to the index that it is told.
		first.Entries, first.LeaderCommitIndex = req.Entries[:i], min(req.LeaderCommitIndex, last.Index)
		req.Entries, req.PrevLogEntry, req.PrevLogTerm = req.Entries[i:], last.Index, last.Term
		return &first, &req
	}
	return &req, nil
}

// TimeoutNow asks a server to stand for election.
func (t *transport) TimeoutNow(id raft.ServerID, to raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	t.heirAsked.Store(new(time.Now()))
	m := message{Stand: req}
	if t.node != nil {
		m.Term = t.node.terms.highest()
	}
	return exchange(t, id, m, resp, func() error { return t.NetworkTransport.TimeoutNow(id, to, req, resp) })
}

// Receive answers what another server has passed to its Call. The caller must have checked the sender as
// Config.Listener does.
func (n *Node) Receive(ctx context.Context, body []byte) ([]byte, error) {
	m, err := unpack[message](body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read a message of the log: %w", err)
	case m.Append != nil:
		return deliver[raft.AppendEntriesResponse](ctx, n.trans, m.Append)
	case m.Vote != nil:
		return deliver[raft.RequestVoteResponse](ctx, n.trans, m.Vote)
	case m.PreVote != nil:
		return deliver[raft.RequestPreVoteResponse](ctx, n.trans, m.PreVote)
	case m.Stand == nil:
		return nil, errors.New("the message of the log is of an unknown kind")
	case m.Term < n.terms.highest():
		return pack(reply[raft.TimeoutNowResponse]{})
	}
	return deliver[raft.TimeoutNowResponse](ctx, n.trans, m.Stand)
}

func deliver[R any](ctx context.Context, t *transport, request raft.WithRPCHeader) ([]byte, error) {
	answers := make(chan raft.RPCResponse, 1)
	for calls := t.calls; ; {
		select {
		case calls <- raft.RPC{Command: request, RespChan: answers}:
			calls = nil
		case a := <-answers:
			var r reply[*R]
			if r.Response, _ = a.Response.(*R); a.Error != nil {
				r.Error = a.Error.Error()
			}
			return pack(r)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-t.done:
			return nil, ErrClosed
		}
	}
}
