package grants

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Requests carries the lease requests of this node's deadman to the leader.
//
// This deliberately runs outside the loop, so that a request never waits for an action, a plan or a commit of ours. But
// requests are carried only while the loop makes progress, so that a stuck loop ends in a reset instead of a zombie.
type Requests struct {
	*member.Member
	needs   RequestNeeds
	hint    atomic.Pointer[hint] // nil if there is none
	takenAt atomic.Int64         // the lease.Instant at which the deadman last took a grant
	askNo   atomic.Uint64
	urgent  atomic.Bool // the next request is out of turn
}

// RequestNeeds lists the dependencies of Requests on the rest of the daemon.
type RequestNeeds struct {
	Granter   OwnGranter
	Loop      Loop
	Addresses Addresses
	Volume    Volume
	Outcomes  Outcomes
}

// OwnGranter answers this node's requests while it leads.
type OwnGranter interface {
	Grant(ctx context.Context, from string, req lease.Request) Answer
}

// Addresses knows the members even before the log is open.
type Addresses interface{ Members() []string }

// Outcomes is notified of the outcome of each request. Its methods are called from any goroutine, and must not block.
type Outcomes interface {
	// Taken is called when the deadman has taken a grant.
	Taken(g *lease.Grant, requested, received lease.Instant)
	// Refused is called once for each request that brought the deadman no grant.
	Refused()
	// Dead is called when the leader says that this incarnation is dead.
	Dead(incarnation uint64, sentence string)
	// Unknown is called when the leader does not know this boot.
	Unknown()
}

// Deadman is the part of the deadman that Requests uses.
type Deadman interface {
	Requests() <-chan deadman.Request
	Grant(nonce lease.Nonce, leaderBoot string, leaderTime lease.Instant, next time.Duration) error
	Done() <-chan struct{}
}

// retryLease is the pause before a request that found no leader is tried again.
const retryLease = 20 * time.Millisecond

// loopPoll is how often a request looks whether the loop has made its pass.
const loopPoll = 5 * time.Millisecond

// NewRequests returns a Requests. It sends nothing yet.
func NewRequests(own *member.Member, needs RequestNeeds) *Requests {
	return &Requests{Member: own, needs: needs}
}

// Urgent lets the leader serve the next request without waiting for those of others.
func (rq *Requests) Urgent() { rq.urgent.Store(true) }

// Carry passes the deadman's requests to the leader until ctx ends.
func (rq *Requests) Carry(ctx context.Context, dm Deadman) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-dm.Done():
			return
		case r, ok := <-dm.Requests():
			if !ok {
				return
			}
			rq.Go(func(context.Context) {
				var taken atomic.Bool // a grant by mail arrives on another goroutine
				if rq.awaitLoop(ctx) {
					rq.carry(ctx, r, func(g *lease.Grant) {
						if rq.takeGrant(dm, r, g) {
							taken.Store(true)
						}
					})
				}
				if !taken.Load() && ctx.Err() == nil {
					rq.needs.Outcomes.Refused()
				}
			})
		}
	}
}

// awaitLoop waits a while for the loop's next pass if it is overdue, as it is after a pause of the whole machine.
func (rq *Requests) awaitLoop(ctx context.Context) bool {
	for range max(1, rq.Params().Renew/loopPoll) {
		if rq.needs.Loop.Alive() {
			return true
		}
		if sleep.For(ctx, loopPoll) != nil {
			return false
		}
	}
	rq.Log().Error("the daemon's loop does not run, so it does not send the lease request", "limit", ProgressLimit)
	return false
}

// carry ends with a grant or a definite refusal, or when no useful answer can come any more.
func (rq *Requests) carry(ctx context.Context, r deadman.Request, take func(*lease.Grant)) {
	p := rq.Params()
	ctx, cancel := context.WithTimeout(ctx, p.Limits().Answer)
	defer cancel()
	req := lease.Request{Nonce: r.Nonce, Node: rq.Name(), BootID: rq.BootKey(), Urgent: rq.urgent.Swap(false)}
	s := search{Requests: rq, asked: map[string]time.Time{}, replies: make(chan reply)}
	due := time.NewTimer(0)
	defer due.Stop()
	// After MaxAge a newer request does the searching, and this one only waits for its answers.
	until, searching, mailed := time.Now().Add(p.MaxAge), true, false
	for searching || len(s.asked) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-due.C:
			if searching = time.Now().Before(until); searching {
				view := rq.View()
				req.Incarnation, req.Applied = rq.Incarnation(view), view.Index
				mailed = mailed || rq.needs.Volume.AskByMail(req, take)
				s.sendNext(ctx, req)
				due.Reset(retryLease)
			}
		case a := <-s.replies:
			s.record(a)
			switch {
			case a.Grant != nil:
				take(a.Grant)
				return
			case a.Dead != "":
				rq.needs.Outcomes.Dead(a.incarnation, a.Dead)
				return
			case a.Boot:
				rq.needs.Outcomes.Unknown()
				return
			case a.Wait != "":
				rq.Log().Debug("no grant now", "why", a.Wait)
			}
		}
	}
}

// takeGrant passes a grant to the deadman, and reports whether the deadman accepted it.
func (rq *Requests) takeGrant(dm Deadman, r deadman.Request, g *lease.Grant) bool {
	if g.Nonce != r.Nonce || g.Node != rq.Name() {
		rq.Log().Error("the leader's grant answers another request; ignored", "leader", g.Leader)
		return false
	}
	now := rq.Now()
	if err := dm.Grant(g.Nonce, g.LeaderBoot, g.LeaderTime, g.Next); err != nil {
		level := slog.LevelWarn
		if g.Isolated || rq.leaseIsFresh(now) { // stale mail is normal, and so is a grant that another has overtaken
			level = slog.LevelDebug
		}
		rq.Log().Log(context.Background(), level, "the deadman did not accept the grant", "error", err)
		return false
	}
	rq.takenAt.Store(int64(now))
	rq.needs.Outcomes.Taken(g, r.At, now)
	return true
}

func (rq *Requests) leaseIsFresh(now lease.Instant) bool {
	return now.Sub(lease.Instant(rq.takenAt.Load())) < rq.Params().Soft/2
}
