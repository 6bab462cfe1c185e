package grants

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// Requests carries the lease requests of this node's deadman to the leader.
//
// This deliberately runs outside the loop, so that a request never waits for an action, a plan or a commit of ours. But
// requests are carried only while the loop makes progress, so that a stuck loop ends in a reset instead of a zombie.
type Requests struct {
	*member.Member
	needs      RequestNeeds
	leaderHint atomic.Pointer[string] // the leader according to another node; nil if unknown
	doubted    atomic.Pointer[string] // the leader that the log names, while other nodes are asked instead
	askNo      atomic.Uint64
	urgent     atomic.Bool // the next request is out of turn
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
			if !rq.needs.Loop.Alive() {
				rq.Log().Error("the daemon's loop does not run, so it does not send the lease request", "limit", ProgressLimit)
				rq.needs.Outcomes.Refused()
				continue
			}
			rq.Go(func(context.Context) {
				var taken atomic.Bool // a grant by mail arrives on another goroutine
				rq.carry(ctx, r, func(g *lease.Grant) {
					if rq.takeGrant(dm, r, g) {
						taken.Store(true)
					}
				})
				if !taken.Load() && ctx.Err() == nil {
					rq.needs.Outcomes.Refused()
				}
			})
		}
	}
}

// carry retries until there is a grant or a definite refusal, or the request is too old to be useful.
func (rq *Requests) carry(ctx context.Context, r deadman.Request, take func(*lease.Grant)) {
	ctx, cancel := context.WithTimeout(ctx, rq.Params().MaxAge)
	defer cancel()
	req := lease.Request{Nonce: r.Nonce, Node: rq.Name(), BootID: rq.BootKey(), Urgent: rq.urgent.Swap(false)}
	mailed := false
	for {
		view := rq.View()
		req.Incarnation, req.Applied = rq.Incarnation(view), view.Index
		if !mailed {
			mailed = rq.needs.Volume.AskByMail(req, take)
		}
		a, err := rq.askLease(ctx, req)
		switch {
		case err != nil || a.Leader != "":
			// If there is no leader or it is unreachable, keep trying for as long as a grant could still be accepted.
		case a.Grant != nil:
			take(a.Grant)
			return
		case a.Dead != "":
			rq.needs.Outcomes.Dead(req.Incarnation, a.Dead)
			return
		case a.Boot:
			rq.needs.Outcomes.Unknown()
			return
		default:
			rq.Log().Debug("no grant now", "why", a.Wait)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryLease):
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
		if g.Isolated { // the networks were faster, or the mail is stale; both are normal
			level = slog.LevelDebug
		}
		rq.Log().Log(context.Background(), level, "the deadman did not accept the grant", "error", err)
		return false
	}
	rq.needs.Outcomes.Taken(g, r.At, now)
	return true
}

// askLease sends the request to the leader, which may be this node.
//
// The log may name an old leader, because raft learns nothing while its store stalls. So if that node fails, the other
// members are asked too.
func (rq *Requests) askLease(ctx context.Context, req lease.Request) (Answer, error) {
	named := rq.Leader()
	node := named
	if d := rq.doubted.Swap(nil); named == "" || d != nil && *d == named {
		node = rq.whomToAsk()
	}
	if node == "" {
		return Answer{Leader: "?"}, nil
	}
	a, err := rq.ask(ctx, node, req)
	var hint *string
	switch {
	case err != nil, a.Leader == "?", a.Wait != "":
	case a.Leader != "":
		hint = &a.Leader
	case node != named:
		hint = &node
	default:
		rq.leaderHint.Store(nil)
		return a, nil
	}
	rq.leaderHint.Store(hint)
	if node == named || hint != nil { // after another member has also failed, try the named leader next
		rq.doubted.Store(&named)
	}
	return a, err
}

// ask asks one node.
func (rq *Requests) ask(ctx context.Context, node string, req lease.Request) (Answer, error) {
	if node == rq.Name() {
		return rq.needs.Granter.Grant(ctx, rq.Name(), req), nil
	}
	ctx, cancel := context.WithTimeout(ctx, rq.Params().MaxAge/2) // a dead node must not use up the request's time
	defer cancel()
	return member.Ask[Answer](ctx, rq.Member, node, Method, req)
}

// whomToAsk picks a node to ask when the leader is unknown or in doubt: the one that another node named last, the one
// that granted last, or each other member in turn. A lease must not wait until the log has reached this node again.
func (rq *Requests) whomToAsk() string {
	if p := rq.leaderHint.Load(); p != nil {
		return *p
	}
	names := rq.needs.Addresses.Members()
	for range names {
		n := names[int(rq.askNo.Add(1))%len(names)]
		if n != rq.Name() {
			return n
		}
	}
	return ""
}
