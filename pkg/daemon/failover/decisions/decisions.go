// Package decisions proposes the leader's findings and decisions to the log: facts and proofs about nodes, and actions
// on groups.
package decisions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Decisions makes the cluster's decisions while this node is the leader.
type Decisions struct {
	*member.Member
	needs      Needs
	waitsSince lease.Instant // see leaveToSuccessor; only the loop uses it
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	BootID     string
	Metrics    *metrics.Metrics
	Heartbeats Heartbeats
	Log        Servers
	// LossesOfStop has the nodes look whether a stop of their groups would lose data or clients. It may be nil.
	LossesOfStop func(ctx context.Context, groups map[string][]string) concern.Board
}

// Heartbeats provides the failure detector's verdicts. Its methods are called only from the loop.
type Heartbeats interface {
	// Why returns a sentence about each silent node.
	Why() map[string]string
	// Isolated returns the time at which each isolated node became isolated.
	Isolated() map[string]lease.Instant
}

// A Lead holds the decision state of one term.
type Lead struct {
	*member.Term
	Duties *leader.Duties // what to propose; under the term's Mu, like its grants (attack A9)

	// Accessed only from the loop goroutine:
	proposing bool                         // a batch of proposals is in flight
	noted     map[string]bool              // messages already logged in this term
	timing    map[lease.Subject]*phaseTime // for the metrics
	addresses map[string]*addressWatch     // by node
	alarm     *time.Timer                  // wakes the loop when time will change the plan
	look      *lossLook                    // nil unless one is under way or recent
}

// phaseTime notes when the phases of a failover began, for metrics.
type phaseTime struct{ lost, proven lease.Instant }

// New returns a Decisions. Nothing is decided before the first Pass.
func New(own *member.Member, needs Needs) *Decisions {
	return &Decisions{Member: own, needs: needs}
}

// NewLead returns the decision state for a term that starts on this node.
func (ds *Decisions) NewLead(t *member.Term) *Lead {
	return &Lead{Term: t, Duties: leader.New(ds.Name(), t.Grants), noted: map[string]bool{}, timing: map[lease.Subject]*phaseTime{},
		addresses: map[string]*addressWatch{}}
}

// Pass proposes the findings of package leader (facts, then proofs), and then the plan. It never waits. Nothing is
// planned while a batch is in flight, because the state is about to change. Pass calls fence for each node that must be
// switched off. Call it only from the loop goroutine.
func (ds *Decisions) Pass(led *Lead, view *state.State, now lease.Instant, fence func(leader.Shot)) {
	if led.proposing || view.Definition == nil {
		return
	}
	batch, shots := ds.findings(led, view, now)
	for _, s := range shots {
		fence(s)
	}
	if view.NeedsCold(led.Number) { // the cluster was founded in this term
		batch = append(batch, leader.Proposal{Command: ds.cold(nil)})
	}
	if len(batch) == 0 {
		batch = ds.plan(led, view, now)
	}
	if len(batch) > 0 {
		ds.propose(led, batch)
	}
}

// findings proposes the findings of package leader, and returns the nodes that must be switched off. The ledger stays
// locked throughout, so that no grant is issued between reading the ledger and dooming a node (attack A9).
func (ds *Decisions) findings(led *Lead, view *state.State, now lease.Instant) (found []leader.Proposal, shots []leader.Shot) {
	look := leader.Look{Now: now, View: view, Params: ds.Params(), Incarnation: ds.Incarnation(view), BootID: ds.needs.BootID,
		Why: ds.needs.Heartbeats.Why(), Isolated: ds.needs.Heartbeats.Isolated(), MayAnswer: ds.watchAddresses(led, view, now)}
	led.Mu.Lock()
	defer led.Mu.Unlock()
	ds.Detector(func(d *detector.Detector) {
		look.Detector = d
		found, shots = led.Duties.Findings(look)
		ds.noteLosses(led, d, found, now)
	})
	return found, shots
}

// noteLosses starts timing the phases of a failover. Call it with the detector locked.
func (ds *Decisions) noteLosses(led *Lead, d *detector.Detector, found []leader.Proposal, now lease.Instant) {
	for _, p := range found {
		if c := p.Command.NodeLost; c != nil && d.Verdict(c.Node, now) == detector.Lost {
			led.timing[lease.Subject{Node: c.Node, Incarnation: c.Incarnation}] = &phaseTime{lost: now}
			silent, _ := d.Silent(c.Node, now)
			ds.needs.Metrics.Phase("detect", silent)
		}
	}
}

// plan runs the scheduler if anything has changed since its last run.
func (ds *Decisions) plan(led *Lead, view *state.State, now lease.Instant) []leader.Proposal {
	res, ok := led.Duties.Plan(led.withLosses(view, now), now, ds.Wall())
	if !ok {
		return nil
	}
	// An idle loop plans only every few ticks, which is too coarse for the hold-off of a condition.
	if led.alarm != nil {
		led.alarm.Stop()
	}
	if !res.Next.IsZero() {
		led.alarm = time.AfterFunc(res.Next.Sub(ds.Wall())+time.Millisecond, func() { ds.OnLoop(func() {}) })
	}
	for _, n := range res.Notes {
		if text := n.Sentence; !led.noted[text] {
			led.noted[text] = true
			ds.Log().Info(text)
		}
	}
	var out []leader.Proposal
	for _, d := range ds.leaveToSuccessor(led, view, ds.afterLook(led, view, res), now) {
		c := d.Command()
		view.SetSwitches(&c)
		ds.Log().Info("decision", "op", d.Op, "group", d.Group, "node", d.Node, "reason", d.Reason)
		out = append(out, leader.Proposal{Command: &c})
	}
	return out
}

// pauseAfterRefusal delays the leader before it retries a proposal that the log refused. During a leadership transfer
// every proposal is refused at once, and each refusal wakes the loop, which would otherwise spin.
func pauseAfterRefusal(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(20 * time.Millisecond):
	}
}

// propose submits a batch to the log, all at once so that it becomes one write, and notifies the loop when all of it is
// done.
func (ds *Decisions) propose(led *Lead, batch []leader.Proposal) {
	led.proposing = true
	began := ds.Now()
	ds.Go(func(context.Context) {
		results := make([]proposed, len(batch))
		var wg sync.WaitGroup
		for i, p := range batch {
			wg.Go(func() {
				p.Command.Term = led.Number
				r, err := ds.Commit(led.Context, p.Command)
				results[i] = proposed{p, r, err}
			})
		}
		wg.Wait()
		ds.needs.Metrics.Phase("commit", ds.Now().Sub(began))
		if slices.ContainsFunc(results, func(p proposed) bool { return p.err != nil }) {
			pauseAfterRefusal(led.Context)
		}
		ds.OnLoop(func() { ds.finishBatch(led, results) })
	})
}

type proposed struct {
	leader.Proposal
	result state.Result
	err    error
}

func (ds *Decisions) finishBatch(led *Lead, results []proposed) {
	led.proposing = false
	now := ds.Now()
	led.Mu.Lock()
	defer led.Mu.Unlock()
	for _, p := range results {
		if p.err != nil {
			if led.Context.Err() == nil {
				ds.Log().Warn("a proposal could not be committed", "error", p.err)
			}
			led.Duties.Unanswered(p.Proposal)
			continue
		}
		led.Duties.Answered(p.Proposal, p.result.Refused != "", now)
		if p.result.Refused != "" {
			ds.Log().Info("a proposal was refused", "proposal", p.Command.Kind(), "why", p.result.Refused)
		} else if t := led.timing[p.Doomed]; t != nil {
			t.proven = now
			ds.needs.Metrics.Phase("prove", t.proven.Sub(t.lost))
		}
	}
	led.Duties.Replan()
}
