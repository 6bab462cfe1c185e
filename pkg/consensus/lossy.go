package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// On a way that loses many packets, a stream stands still for seconds, and a new one takes longer than an election. So
// raft's small messages then travel by Config.Call, which does not back off.
//
// Why two nodes still cannot hold one group. Such a message joins those of the streams before any of them is screened,
// and only its real answer counts. It may arrive late or twice, which raft bears.

const (
	// mostByCall bounds a message, because lease requests must not wait behind it.
	mostByCall = 8 << 10
	// Entries of pieceSize bytes fit into two Ethernet frames, with the sender's certificate and signature.
	pieceSize, entryWrapping = 1800, 80
	// callTrip is enough for a call with several tries. The measured round trip has TCP's long pauses in it.
	callTrip = 500 * time.Millisecond
)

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

// byCall reports whether small messages to the server should avoid the streams.
func (c Config) byCall(server string) bool { return c.Call != nil && c.Lossy != nil && c.Lossy(server) }

func (t *transport) byCall(server raft.ServerID) bool {
	return t.node != nil && t.node.cfg.byCall(string(server))
}

func (s *streams) isLossy(server string) bool { return s.lossy != nil && s.lossy(server) }

// cancelOnLoss ends a dial once a call would be quicker. Lost packets make a way look slow, so its own limit is long.
func (s *streams) cancelOnLoss(ctx context.Context, server string, cancel func()) {
	for sleep.For(ctx, transportTimeout/2) == nil {
		if s.isLossy(server) {
			cancel()
		}
	}
}

// exchange sends a message by call while the way loses packets, and otherwise by stream.
func exchange[R any](t *transport, server raft.ServerID, m message, resp *R, byStream func() error) error {
	if !t.byCall(server) {
		return byStream()
	}
	t.closePipelines(server) // entries may be stuck in one
	body, err := pack(m)
	if err != nil || len(body) > mostByCall {
		return byStream()
	}
	ctx, cancel := context.WithTimeout(t.node.ctx, t.node.cfg.allow(lease.LossPatience, 1, string(server)))
	defer cancel()
	answer, err := t.node.cfg.Call(ctx, string(server), body)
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

// appendEntries sends entries in pieces while the way loses packets. A backlog would otherwise fill so many packets that
// they never all arrive.
func (t *transport) appendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	by := t.NetworkTransport
	if len(req.Entries) > 0 {
		by = t.large
	}
	for rest := req; rest != nil; {
		piece := rest
		if rest = nil; t.byCall(id) {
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

// Receive answers what another server has passed to its Config.Call. The caller must have checked the sender as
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
