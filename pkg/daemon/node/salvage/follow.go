package salvage

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// methodState asks a member for its state.
const methodState = "state"

const (
	newsWait  = 200 * time.Millisecond // how long a leader waits for a change before it answers
	askLimit  = time.Second
	askAgain  = 50 * time.Millisecond // after an answer that was not a leader's
	trustsFor = 2 * time.Second       // how long a leader counts as one after its last answer
)

type stateRequest struct {
	After uint64 `json:"after"` // the index of the state that the caller has
}

type stateReply struct {
	State  []byte `json:"state,omitempty"` // compressed; empty unless it is newer
	Leader string `json:"leader,omitempty"`
	Term   uint64 `json:"term,omitempty"` // set if the member itself leads
	// Servers are those of the log, for the status.
	Servers []consensus.Server `json:"servers,omitempty"`
}

// Serve answers members that have no log. This member has one, so it withdraws what its predecessor has reported.
func Serve(own *member.Member) {
	own.Concerns.Raise(source, nil)
	member.Serve(own, methodState, func(ctx context.Context, _ string, q stateRequest) (stateReply, error) {
		r := stateReply{Leader: own.Leader(), Servers: own.Servers()}
		if led := own.Term(); led != nil {
			wait, cancel := context.WithTimeout(ctx, newsWait)
			defer cancel()
			own.Await(wait, q.After+1)
			r.Term = led.Number
		}
		var err error
		if view := own.View(); view.Index > q.After {
			r.State, err = pack(view)
		}
		return r, err
	})
}

// pack compresses the state, because an answer has to fit into one frame.
func pack(view *state.State) ([]byte, error) {
	b, err := view.Encode()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err = w.Write(b)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

func unpack(packed []byte) (*state.State, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(r, consensus.MaxSnapshot))
	if err != nil {
		return nil, err
	}
	return state.Decode(b)
}

// A Follower replaces the log of a member that has none. It implements member.Log.
type Follower struct {
	own    *member.Member
	leader atomic.Pointer[contact]
}

// A contact is the latest answer of a leader.
type contact struct {
	server string
	term   uint64
	at     lease.Instant
	all    []consensus.Server
}

// NewFollower returns a Follower that knows no leader yet.
func NewFollower(own *member.Member) *Follower { return &Follower{own: own} }

// Follow asks the members for their state until ctx is done, and shows each newer one. Without a leader any member's
// state will do, because the node must know its groups to stop them when its lease ends.
func (f *Follower) Follow(ctx context.Context, members func() []string, show func(*state.State)) {
	next, told := "", false
	for turn := 0; ctx.Err() == nil; turn++ {
		others := slices.DeleteFunc(members(), func(n string) bool { return n == f.own.Name() })
		if len(others) > 0 && !slices.Contains(others, next) {
			next = others[turn%len(others)]
		}
		r, err := f.ask(ctx, next, show)
		if err != nil && !told {
			told = true
			f.own.Log().Warn("cannot get the cluster's state from a member; asking the others", "member", next, "error", err)
		}
		if err != nil || r.Term == 0 {
			next = r.Leader
			_ = sleep.For(ctx, askAgain) // the loop ends with ctx
		}
	}
}

func (f *Follower) ask(ctx context.Context, node string, show func(*state.State)) (stateReply, error) {
	ctx, cancel := context.WithTimeout(ctx, lease.Allow(askLimit, 2, f.own.RoundTrip(node)))
	defer cancel()
	r, err := member.Ask[stateReply](ctx, f.own, node, methodState, stateRequest{After: f.own.View().Index})
	if err != nil {
		return stateReply{}, err
	}
	if len(r.State) > 0 {
		view, err := unpack(r.State)
		if err != nil {
			return stateReply{}, err
		}
		show(view)
	}
	if n := f.own.View().Node(node); n != nil && r.Term != 0 {
		f.leader.Store(&contact{n.RaftID, r.Term, f.own.Now(), r.Servers})
	}
	return r, nil
}

// Propose refuses, because this member never leads.
func (f *Follower) Propose(context.Context, []byte) (consensus.Result, error) {
	return consensus.Result{}, consensus.ErrNotLeader
}

// Leader returns the server that has lately answered as the leader, or "".
func (f *Follower) Leader() (server string, term uint64) {
	if c := f.leader.Load(); c != nil && f.own.Now().Sub(c.at) < trustsFor {
		return c.server, c.term
	}
	return "", 0
}

// LastContact returns how long ago a leader answered.
func (f *Follower) LastContact() (ago time.Duration, ok bool) {
	c := f.leader.Load()
	if c == nil {
		return 0, false
	}
	return f.own.Now().Sub(c.at), true
}

// Configuration returns the servers that a leader has named last.
func (f *Follower) Configuration() []consensus.Server {
	if c := f.leader.Load(); c != nil {
		return c.all
	}
	return nil
}

// Deaf returns a listener that closes every connection, so that no message reaches the empty log.
func Deaf(l net.Listener) net.Listener { return deaf{l} }

type deaf struct{ net.Listener }

func (d deaf) Accept() (net.Conn, error) {
	for {
		c, err := d.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c.Close()
	}
}
