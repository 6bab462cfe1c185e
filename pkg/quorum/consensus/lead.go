package consensus

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A Lead is one term of this server's leadership.
type Lead struct {
	Term uint64
	// Ctx is cancelled when leadership is lost, with the cause ErrLost or ErrClosed. A live context does not prove
	// leadership; see Confirm.
	Ctx context.Context
	// FirstCommit is when this server saw the first entry of the term committed and applied. Every lease granted by an
	// older leader was requested before this time.
	FirstCommit lease.Instant

	node       *Node
	cancel     context.CancelCauseFunc
	lastCommit atomic.Int64
	rounds     rounds
	notices    notices
	stamp      stampEntry
}

// Leads delivers each Lead in order, after the first commit of its term. A Lead is dropped if leadership is lost before
// it is received. The channel is never closed.
func (n *Node) Leads() <-chan *Lead { return n.leads }

// LastCommit returns when this leader last saw an entry committed, or found nothing to commit and nothing that would hinder
// it (idle.go). While the cluster works, that is about a second ago at most. A leader that commits nothing still grants.
func (l *Lead) LastCommit() lease.Instant { return lease.Instant(l.lastCommit.Load()) }

// watchLeadership drains raft's leadership notifications, which would otherwise block raft.
func (n *Node) watchLeadership() {
	cancel := func(error) {}
	defer func() { cancel(ErrClosed) }()
	factor := time.Duration(1)
	var won uint64 // the term of this node's last lead
	for {
		n.backoff.observe(n)
		n.setTimeouts(factor)
		select {
		case <-sleep.Tick(time.Second):
		case up := <-n.notify:
			cancel(ErrLost)
			n.trans.forget()
			if !up {
				// Raft steps down after every pause of this machine, because it takes that for the others' silence.
				// A starved machine may be standing still again when raft's timer is due.
				n.standSoon(voting.SteppedDown, won, won)
				factor = 1
				n.trans.office.Store(nil)
				continue
			}
			n.trans.office.Store(newOffice(n))
			var ctx context.Context
			ctx, cancel = context.WithCancelCause(n.ctx)
			stop := cancel
			if n.gate != nil {
				n.spawn(func() { defer stop(nil); n.handOver(ctx) })
				continue
			}
			if n.cfg.Witness {
				n.spawn(func() { defer stop(nil); n.passLeadOn(ctx) })
				continue
			}
			factor = 4 // see beat
			won = n.raft.Load().CurrentTerm()
			n.spawn(func() { n.lead(ctx, stop) })
			n.spawn(func() { n.beat(ctx) })
		case <-n.ctx.Done():
			return
		}
	}
}

// lead creates and delivers a Lead after winning an election. It takes the term from the first committed entry, because
// raft's current term may already belong to another server.
func (n *Node) lead(ctx context.Context, cancel context.CancelCauseFunc) {
	var opened applied
	for {
		var err error
		if opened, err = n.apply(ctx, command(kindOpening, nil)); err == nil {
			break
		}
		n.log.Debug("the first entry of the term is not committed yet", "error", err)
		if sleep.For(ctx, openingPause) != nil {
			return
		}
	}
	l := &Lead{Term: opened.term, Ctx: ctx, FirstCommit: n.now(), node: n, cancel: cancel}
	l.lastCommit.Store(int64(l.FirstCommit))
	l.rounds.lead = l
	l.notices.lead = l
	if !n.terms.install(l) {
		cancel(ErrLost)
		return
	}
	n.current.Store(l)
	n.log.Info("leads", "term", l.Term, "first_index", opened.index)
	l.notices.signal(opened.index)
	n.spawn(l.standDown)
	select {
	case n.leads <- l:
	case <-ctx.Done():
	}
	<-ctx.Done()
	n.log.Info("leads no longer", "term", l.Term, "cause", context.Cause(ctx))
}

const openingPause = 50 * time.Millisecond

// applied is called after each command has been applied on this server.
func (n *Node) applied(index, term uint64) {
	if l := n.current.Load(); l != nil && l.Term == term && l.Ctx.Err() == nil {
		l.lastCommit.Store(int64(n.now()))
		l.notices.signal(index)
	}
}

// Propose is like Node.Propose, but does nothing once this lead is lost. Result.Term reveals the rare case in which the
// entry went into a later term of this server.
func (l *Lead) Propose(ctx context.Context, data []byte) (Result, error) {
	if l.Ctx.Err() != nil {
		return Result{}, fmt.Errorf("propose in term %d: %w", l.Term, ErrNotLeader)
	}
	return l.node.Propose(ctx, data)
}
