package consensus

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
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
}

// Leads delivers each Lead in order, after the first commit of its term. A Lead is dropped if leadership is lost before
// it is received. The channel is never closed.
func (n *Node) Leads() <-chan *Lead { return n.leads }

// LastCommit returns when an entry of this term was last seen committed and applied here. While the cluster works it is
// never older than Config.Progress and a commit's time: the leader writes an empty entry that often. A
// leader whose LastCommit is old decides nothing, but still grants.
func (l *Lead) LastCommit() lease.Instant { return lease.Instant(l.lastCommit.Load()) }

// watchLeadership drains raft's leadership notifications, which would otherwise block raft.
func (n *Node) watchLeadership() {
	cancel := func(error) {}
	defer func() { cancel(ErrClosed) }()
	factor := time.Duration(1)
	var won uint64 // the term of this node's last lead
	adjust := time.NewTicker(time.Second)
	defer adjust.Stop()
	for {
		n.backoff.observe(n)
		n.setTimeouts(factor)
		select {
		case <-adjust.C:
		case up := <-n.notify:
			cancel(ErrLost)
			n.trans.forget()
			if !up {
				// Raft steps down after every pause of this machine, because it takes that for the others' silence.
				if n.raft.Load().CurrentTerm() == won && !n.hasHeir() {
					n.spawn(n.standIfElectable)
				}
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
	n.spawn(l.keepCommitting)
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

// keepCommitting writes an empty entry every Config.Progress. Commands do not replace it, because it carries the stamp.
func (l *Lead) keepCommitting() {
	for last := l.LastCommit(); ; {
		if wait := l.node.cfg.Progress - l.node.now().Sub(last); wait > 0 {
			if sleep.For(l.Ctx, wait) != nil {
				return
			}
			continue
		}
		if l.commitNothing() == nil {
			last = l.node.now()
		} else if sleep.For(l.Ctx, openingPause) != nil {
			return
		}
	}
}

// commitNothing commits an empty entry (a raft barrier, which the FSM never sees).
func (l *Lead) commitNothing() error {
	n := l.node
	_, err := n.await(l.Ctx, func() raft.Future { return n.raft.Load().Barrier(n.cfg.Progress) })
	if err != nil {
		return err
	}
	// Terms only increase, so if the term is unchanged, the entry belongs to this term.
	if n.terms.highest() == l.Term {
		l.lastCommit.Store(int64(n.now()))
	}
	return nil
}

// sendAgain proposes an empty entry to make raft resend entries lost in a broken pipeline. On its own, raft v1.8.0
// resends only with the next entry or after CommitTimeout. That can take up to two seconds, during which nothing
// commits unless the other followers suffice.
func (n *Node) sendAgain() {
	n.spawn(func() {
		r := n.raft.Load()
		if n.ctx.Err() != nil || r.State() != raft.Leader || r.LastIndex() <= r.CommitIndex() {
			return
		}
		ctx, cancel := context.WithTimeout(n.ctx, n.cfg.Progress)
		defer cancel()
		_, _ = n.await(ctx, func() raft.Future { return r.Barrier(n.cfg.Progress) })
	})
}

// Propose is like Node.Propose, but does nothing once this lead is lost. Result.Term reveals the rare case in which the
// entry went into a later term of this server.
func (l *Lead) Propose(ctx context.Context, data []byte) (Result, error) {
	if l.Ctx.Err() != nil {
		return Result{}, fmt.Errorf("propose in term %d: %w", l.Term, ErrNotLeader)
	}
	return l.node.Propose(ctx, data)
}
