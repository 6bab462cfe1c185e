// Package boot registers each boot of a node, and the version of its daemon, in the log. A node is granted
// nothing before that.
//
// The handshake has two steps. Hello gets a nonce and the newest definition from the leader. The node probes every
// exclusive resource that the definition could give it, and stops those it finds. Then it sends the proof with that
// nonce. So a proof made for an earlier nonce, or by an earlier boot, is never accepted (attack A6).
package boot

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Version string // of this daemon
	Life    *Life

	Newcomer Newcomer
	Leader   Leader
	Members  Members
}

// Newcomer is the node that is being introduced. Its methods are called only from the loop.
type Newcomer interface {
	// FormerEnd returns how this node's previous boot ended, or false while more information may arrive.
	FormerEnd() (FormerEnd, bool)
	// StopAll returns a function that runs off the loop, stops everything that the definition could give this node, and
	// reports whether all of it was seen stopped.
	StopAll() func(context.Context, *Cluster) bool
	// Anew reports whether this life began in a history that the log has forgotten.
	Anew() bool
	// Known is called when the log knows this boot.
	Known()
}

// Leader is this node while it admits the boots of others.
type Leader interface {
	// ComesBack is called before a boot that the log does not know is admitted. It returns true if the node must ask
	// again later.
	ComesBack(led *member.Term, view *state.State, node, bootID, life string) (wait bool)
}

// An Introduction implements both the node's and the leader's side of the handshake.
type Introduction struct {
	*member.Member
	needs Needs

	// Accessed only from the loop goroutine:
	underWay    bool
	retryAt     lease.Instant
	versionTold bool // or the report is in flight

	refused atomic.Pointer[string] // the last refusal that was logged

	mu     sync.Mutex
	nonces map[string]question // the newest for each node
}

// A question is the nonce that a node was given in one term.
type question struct {
	term  *member.Term
	nonce string
}

// Calls between nodes.
const (
	methodHello = "hello"
	methodBoot  = "boot"
)

// New returns an Introduction that answers the other nodes.
func New(own *member.Member, needs Needs) *Introduction {
	m := &Introduction{Member: own, needs: needs, nonces: map[string]question{}}
	member.Serve(own, methodHello, func(_ context.Context, from string, q helloRequest) (helloReply, error) { return m.hello(from, q), nil })
	member.Serve(own, methodBoot, func(ctx context.Context, from string, q bootRequest) (bootReply, error) {
		return m.boot(ctx, from, q), nil
	})
	return m
}

// UnderWay reports whether this boot is being introduced; the introduction does its own probing and stopping. Call it
// only from the loop goroutine.
func (i *Introduction) UnderWay() bool { return i.underWay }

// Begin starts registering this boot in the log. The loop goroutine calls it until the log knows the boot.
func (i *Introduction) Begin() {
	if i.underWay || i.Now() < i.retryAt {
		return
	}
	former, ok := i.needs.Newcomer.FormerEnd()
	if !ok {
		return
	}
	i.underWay = true
	stop, anew := i.needs.Newcomer.StopAll(), i.needs.Newcomer.Anew()
	i.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		err := i.introduce(ctx, former, anew, stop)
		i.OnLoop(func() { i.end(err) })
	})
}

func (i *Introduction) end(err error) {
	i.underWay = false
	i.retryAt = i.Now().Add(100 * time.Millisecond)
	if err != nil {
		i.Log().Debug("the cluster does not know this boot yet", "error", err)
		return
	}
	i.needs.Newcomer.Known()
}

// introduce registers this boot in the log. It is repeated until it succeeds. stopAll stops everything that the
// definition could give this node, and reports whether all of it was seen stopped.
func (i *Introduction) introduce(ctx context.Context, former FormerEnd, anew bool, stopAll func(context.Context, *Cluster) bool) error {
	leader, h, answer, err := i.greet(ctx)
	if err != nil {
		return err
	}
	if h.Known {
		return nil
	}
	if h.Definition == nil {
		return errors.New("the cluster has no definition yet")
	}
	answer.AllStopped, answer.FormerEnd, answer.Anew = stopAll(ctx, &h.Cluster), former, anew
	return i.answer(ctx, leader, answer)
}

// greet says hello to the leader, and prepares the answer to the nonce that it gets.
func (i *Introduction) greet(ctx context.Context) (leader string, h helloReply, answer bootRequest, err error) {
	hello := i.needs.Life.hello()
	leader, h, err = member.AskLeader[helloReply](ctx, i.Member, methodHello, hello)
	if err == nil && h.Leader != "" {
		err = member.ErrNoLeader
	}
	if err == nil {
		err = i.mayFollow(ctx, &h)
	}
	return leader, h, bootRequest{Nonce: h.Nonce, BootID: hello.BootID, Life: hello.Life, Replaces: h.Replaces, Version: i.needs.Version, Format: state.Format}, err
}

// answer sends the answer to the leader that issued the nonce.
func (i *Introduction) answer(ctx context.Context, leader string, answer bootRequest) error {
	r, err := member.Ask[bootReply](ctx, i.Member, leader, methodBoot, answer)
	switch {
	case err != nil:
		return err
	case r.Leader != "":
		return member.ErrNoLeader
	case r.Refused != "":
		if last := i.refused.Swap(&r.Refused); last == nil || *last != r.Refused {
			i.Log().Warn("the cluster does not let this node join", "why", r.Refused)
		}
		return errors.New(r.Refused)
	}
	return nil
}

// A Cluster holds the information that a boot needs to stop everything that it could have been given.
type Cluster struct {
	Definition  *cluster.Definition `json:"definition,omitempty"`
	Generations map[string]uint64   `json:"generations,omitempty"` // newest of each group, for the tombstones
	// Outside are the groups that this boot runs UNMANAGED as far as the log knows, and the unclaimed ones: they are
	// left alone.
	Outside []string `json:"outside,omitempty"`
}
