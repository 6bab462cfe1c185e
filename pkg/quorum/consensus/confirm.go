package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Confirmed is the outcome of a round. It shows that, at some moment after the request arrived, a majority of the
// voters in the latest configuration had seen no term newer than the lead's, and that this server was still the leader
// of that term afterwards.
type Confirmed struct {
	Round uint64
	At    lease.Instant // read after the last step of the round
	// Voters are the voters of the latest configuration. The ages must be evaluated against this set.
	Voters []string
	// Answers are the votes that counted, including this server's own.
	Answers []Answer
}

// An Answer is a report on older terms from one voter that is already in the lead's term. It is the input to HeardVoter
// of a lease.Grantor.
type Answer struct {
	Voter   string
	Receipt lease.Instant
	Age     time.Duration
	// Restored means that the voter has found its store to be older than it should be.
	Restored bool
}

// rounds runs the confirmation rounds of one lead and batches the requests that each round serves.
type rounds struct {
	lead *Lead
	last atomic.Uint64

	mu        sync.Mutex
	waiting   []chan<- roundEnd // served by the next round to begin
	running   int
	lastBegun time.Time
	timer     *time.Timer
	roll      era.Roll
}

type roundEnd struct {
	confirmed Confirmed
	err       error
}

const (
	// roundOverlap is the delay after which the next round starts concurrently, so that a slow voter in one round does
	// not hold up later requests.
	roundOverlap = 50 * time.Millisecond
	// maxRounds is enough for the requests of one slow round trip.
	maxRounds = 256
	// sparePause is how long a round holds off asking the voters that it can spare.
	sparePause = 20 * time.Millisecond
)

// Confirm runs a round of term confirmation, or joins the next round to start. A round never serves a request that
// arrived after its first message was sent (attack A11). Confirm returns ErrNotLeader if the lead is lost,
// ErrNoMajority if the voters did not confirm it within Limits.Answer (a later answer is useless), or the context's
// error.
func (l *Lead) Confirm(ctx context.Context) (Confirmed, error) {
	end := make(chan roundEnd, 1)
	l.rounds.add(end)
	select {
	case e := <-end:
		return e.confirmed, e.err
	case <-ctx.Done():
		return Confirmed{}, fmt.Errorf("confirm term %d: %w", l.Term, context.Cause(ctx))
	case <-l.Ctx.Done():
		return Confirmed{}, fmt.Errorf("confirm term %d: %w", l.Term, ErrNotLeader)
	}
}

func (r *rounds) add(end chan<- roundEnd) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, end)
	r.beginIfDue()
}

// beginIfDue seals the list of waiting requests and starts their round, unless a recently started round is still
// running. The list is sealed before the round's first message is built. The caller must hold the lock.
func (r *rounds) beginIfDue() {
	if len(r.waiting) == 0 || r.running >= maxRounds {
		return
	}
	if r.running > 0 {
		if wait := roundOverlap - time.Since(r.lastBegun); wait > 0 {
			if r.timer == nil {
				r.timer = time.AfterFunc(wait, r.overlap)
			}
			return
		}
	}
	batch := r.waiting
	r.waiting = nil
	r.running++
	r.lastBegun = time.Now()
	r.lead.node.spawn(func() { r.run(batch) })
}

// overlap is called by the timer when a round is held up and requests are waiting.
func (r *rounds) overlap() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timer = nil
	r.beginIfDue()
}

func (r *rounds) run(batch []chan<- roundEnd) {
	n := r.lead.node
	n.roundsRun.Add(1)
	confirmed, err := r.lead.round(r.last.Add(1))
	if err != nil {
		n.roundsFailed.Add(1)
	} else {
		r.admit(confirmed.Round)
	}
	for _, end := range batch {
		end <- roundEnd{confirmed, err}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running--
	r.beginIfDue()
}

// admit admits the newcomers that were heard before a round which has confirmed the term, and tells them at once.
func (r *rounds) admit(round uint64) {
	end := era.Position{Term: r.lead.Term, Index: r.lead.node.raft.Load().LastIndex()}
	r.mu.Lock()
	some := r.roll.Confirmed(round, end)
	r.mu.Unlock()
	if some {
		r.add(make(chan roundEnd, 1))
	}
}

// admission returns what the next request tells a voter.
func (r *rounds) admission(voter string) *era.Admission {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.roll.Admission(voter)
}

// counts notes a voter's process, and reports whether it is admitted. A new one gets a round at once, because a failure
// of the leader before its admission would need a new era.
func (r *rounds) counts(voter, newcomer string) bool {
	r.mu.Lock()
	fresh, counts := r.roll.Heard(voter, newcomer, r.last.Load()), r.roll.Counts(voter, newcomer)
	r.mu.Unlock()
	if fresh {
		r.add(make(chan roundEnd, 1))
	}
	return counts
}

// errNewcomer is the refusal of a voter that confirms the term, but is not admitted.
var errNewcomer = errors.New("it has started anew, and is not admitted yet")

// round asks the voters and returns once a majority has confirmed the term.
func (l *Lead) round(number uint64) (Confirmed, error) {
	n := l.node
	asked := voters(n.Configuration())
	answers, err := l.collect(number, asked)
	if err != nil {
		return Confirmed{}, err
	}
	// The counted voters must be a majority of the latest configuration, even if it changed in the meantime.
	latest := voters(n.Configuration())
	if !slices.Equal(asked, latest) {
		answers = slices.DeleteFunc(answers, func(a Answer) bool { return !slices.Contains(latest, a.Voter) })
		if len(answers) < majority(latest) {
			return Confirmed{}, fmt.Errorf("confirm term %d: %w: the voters changed during the round", l.Term, ErrNoMajority)
		}
	}
	// Finally, check that this server is still the leader, and in the same term.
	if n.raft.Load().State() != raft.Leader || n.terms.highest() != l.Term || l.Ctx.Err() != nil {
		return Confirmed{}, fmt.Errorf("confirm term %d: %w", l.Term, ErrNotLeader)
	}
	return Confirmed{Round: number, At: n.now(), Voters: latest, Answers: answers}, nil
}

func majority(voters []string) int { return len(voters)/2 + 1 }

// collect gathers answers until a majority of the asked voters confirms the term, or no longer can.
//
// A majority is asked at once, and the others only if one of those refuses or stays silent. A voter that is not asked is treated like one
// whose answer was lost: it is not counted, and the required majority stays the same. So the rounds of an older and a
// newer leader still have a voter in common, and that voter knows when it last confirmed the older term (Answer.Age).
//
// If only newcomers complete the majority, their earlier processes may have served another leader meanwhile. The lead
// then ends, and this server opens a new era.
func (l *Lead) collect(number uint64, asked []string) ([]Answer, error) {
	n := l.node
	req := ConfirmRequest{ClusterID: n.cfg.ClusterID, Term: l.Term, Leader: n.cfg.ID, Round: number, Eras: true}
	// The context outlives a round that finishes early. A slow voter's answer may still be in flight, and cancelling
	// the request would break its link.
	ctx, cancel := context.WithTimeout(l.Ctx, n.cfg.Limits().Answer)
	type heard struct {
		voter  string
		answer Answer
		err    error
	}
	ch := make(chan heard, len(asked))
	collected, wanted := make(chan struct{}), make(chan struct{})
	defer close(collected)
	wantAll := sync.OnceFunc(func() { close(wanted) })
	spared := l.spare(asked, number)
	var left sync.WaitGroup
	for _, voter := range asked {
		left.Add(1)
		n.spawn(func() {
			defer left.Done()
			if slices.Contains(spared, voter) && !await(wanted, sparePause, collected) {
				return
			}
			a, err := l.ask(ctx, voter, req)
			ch <- heard{voter, a, err}
		})
	}
	n.spawn(func() { left.Wait(); <-collected; cancel() })

	var answers []Answer
	var refusals []string
	var overdue <-chan time.Time // ends the wait for admitted voters, once newcomers would make a majority
	missing, newcomers := slices.Clone(asked), 0
	for waits := true; waits && len(missing) > 0; {
		select {
		case h := <-ch:
			missing = slices.DeleteFunc(missing, func(voter string) bool { return voter == h.voter })
			if errors.Is(h.err, errNewcomer) {
				newcomers++
			}
			if h.err != nil {
				refusals = append(refusals, h.err.Error())
				wantAll()
			} else {
				answers = append(answers, h.answer)
			}
		case <-overdue:
			waits = false
		case <-ctx.Done():
			refusals, waits = append(refusals, "others did not answer in time"), false
		}
		if len(answers) >= majority(asked) {
			return answers, nil
		}
		if overdue == nil && len(answers)+newcomers >= majority(asked) {
			overdue = time.After(l.patience(missing))
		}
	}
	if overdue != nil && l.Ctx.Err() == nil {
		l.cancel(ErrLost)
		n.openEra(l.Term)
	}
	slices.Sort(refusals)
	return nil, fmt.Errorf("confirm term %d: %w: %d of %d voters did; %s",
		l.Term, ErrNoMajority, len(answers), len(asked), strings.Join(refusals, "; "))
}

// spare returns the voters that a round leaves out at first: all beyond a majority that has just been heard and is not costly.
// They take turns. A voter is asked until it is admitted, and so is one that is slow or silent, for which the request may
// stand in for a heartbeat.
func (l *Lead) spare(voters []string, round uint64) (spared []string) {
	n, o := l.node, l.node.trans.office.Load()
	surplus := 1 - majority(voters) // this server is one
	var costly, others []string
	for i := range voters {
		id := voters[(uint64(i)+round)%uint64(len(voters))]
		at := n.trans.follower(id).Contact
		switch silent, admitted := n.now().Sub(at), o != nil && o.isAdmitted(id); {
		case id == n.cfg.ID:
		case n.cfg.Costly(id):
			if admitted {
				costly = append(costly, id)
			}
		case at != 0 && silent < n.cfg.Params.RaftHeartbeat:
			if surplus++; admitted && silent < n.cfg.Params.RaftHeartbeat/2 && n.cfg.RoundTrip(id) == 0 {
				others = append(others, id)
			}
		}
	}
	if surplus < 0 {
		return nil
	}
	return append(costly, others[:min(surplus, len(others))]...)
}

// patience returns how long the voters that have not answered a round may take. Those that were silent before get no
// time, because the leases are running out meanwhile.
func (l *Lead) patience(missing []string) (longest time.Duration) {
	n := l.node
	for _, id := range missing {
		limit := n.cfg.allow(n.cfg.Params.RaftHeartbeat, 1, id)
		if at := n.trans.follower(id).Contact; id == n.cfg.ID || at != 0 && n.now().Sub(at) < limit {
			longest = max(longest, limit)
		}
	}
	return longest
}

// await returns true when wanted is closed or d has elapsed, and false if done is closed first.
func await(wanted <-chan struct{}, d time.Duration, done <-chan struct{}) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-wanted:
	case <-t.C:
	case <-done:
		return false
	}
	return true
}

// ask gets one voter's answer and checks that it counts. This server's own vote takes the same path.
func (l *Lead) ask(ctx context.Context, voter string, req ConfirmRequest) (Answer, error) {
	n := l.node
	var reply ConfirmReply
	var err error
	req.Admits = l.rounds.admission(voter)
	if voter == n.cfg.ID {
		reply = n.Confirm(req)
	} else {
		reply, err = n.cfg.Ask(ctx, voter, req)
	}
	receipt := n.now()
	switch {
	case err != nil:
		return Answer{}, fmt.Errorf("%s: %w", voter, err)
	case reply.ClusterID != req.ClusterID:
		return Answer{}, fmt.Errorf("%s: it belongs to another cluster, %q", voter, reply.ClusterID)
	case reply.ServerID != voter:
		return Answer{}, fmt.Errorf("%s: server %q answered in its place", voter, reply.ServerID)
	case reply.Round != req.Round:
		return Answer{}, fmt.Errorf("%s: it answered round %d", voter, reply.Round)
	case reply.Term != req.Term:
		return Answer{}, fmt.Errorf("%s: it is in term %d", voter, reply.Term)
	case reply.Age < 0:
		return Answer{}, errors.New(voter + ": it reported a negative age")
	}
	if o := n.trans.office.Load(); o != nil {
		o.noteConfirmation(voter, req.Round, reply.Newcomer == "")
	}
	if !l.rounds.counts(voter, reply.Newcomer) && !reply.Hosted {
		return Answer{}, fmt.Errorf("%s: %w", voter, errNewcomer)
	}
	return Answer{Voter: voter, Receipt: receipt, Age: reply.Age, Restored: reply.Restored}, nil
}
