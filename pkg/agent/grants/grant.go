// Package grants renews leases: it brings the requests of this node's deadman to the leader, and on the leader it decides about the
// requests of all nodes.
package grants

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Method is the call by which a node asks for its lease.
const Method = "lease"

// ProgressLimit is how long a loop may take for one pass before it no longer counts as alive: for carrying requests, and on
// the leader for granting them.
const ProgressLimit = 2 * time.Second

// Answer is the leader's answer on the wire. Exactly one of the fields is set.
type Answer struct {
	Grant *lease.Grant `json:"grant,omitempty"`
	// Leader names another node that leads, or is "?" if none is known here.
	Leader string `json:"leader,omitempty"`
	// Boot asks the node to introduce this boot first: the log does not know it.
	Boot bool `json:"boot,omitempty"`
	// Dead says that the incarnation which asks is dead by proof: it must not go on.
	Dead string `json:"dead,omitempty"`
	// Wait says why there is no grant now.
	Wait string `json:"wait,omitempty"`
}

// A Granter is the leader's side of the lease.
type Granter struct {
	*member.Member
	needs Needs

	mu        sync.Mutex
	term      *member.Term // to which gathering belongs
	gathering *gatherer
}

// Needs are what the leader's side needs of the rest of the daemon.
type Needs struct {
	BootID string // of this machine: the leader's clock is that of its boot
	Loop   Loop
	Volume Volume
}

// Loop is the daemon's loop.
type Loop interface {
	// Alive reports whether the loop has made a pass within ProgressLimit.
	Alive() bool
}

// Volume carries requests and grants through the repository volume when no network does.
type Volume interface {
	// ForMail adapts a grant for delivery by the volume. It returns false if the node must not get one.
	ForMail(view *state.State, g *lease.Grant) bool
	// AskByMail also sends the request by the volume, and reports whether it did. take receives the grant.
	AskByMail(req lease.Request, take func(*lease.Grant)) bool
}

// New begins to answer requests, as soon as the log is open.
func New(own *member.Member, needs Needs) *Granter {
	m := &Granter{Member: own, needs: needs}
	member.Serve(own, Method, func(ctx context.Context, from string, req lease.Request) (Answer, error) {
		return m.Grant(ctx, from, req), nil
	})
	return m
}

// gatherer brings the requests of one term together.
func (gr *Granter) gatherer(t *member.Term) *gatherer {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if gr.term != t {
		gr.term, gr.gathering = t, &gatherer{}
	}
	return gr.gathering
}

// Grant decides about one request. The order matters: the round that confirms the term begins after the request has
// arrived; then, under the book's lock, the leader reads its own state, notes the grant and makes the list, so that a proof
// against the incarnation is either not yet proposed, and counts from this grant, or prevents it (attacks A1, A9, A11).
func (gr *Granter) Grant(ctx context.Context, from string, req lease.Request) Answer {
	if gr.Term() != nil && req.Node == from {
		gr.Heard(from, detector.PathLease)
	}
	return gr.grant(ctx, from, req, false)
}

// GrantByMail decides about a request that came by the repository volume: by the same rules, in the same order, and in addition only
// for a node that is isolated, and for nothing but stopping. That such a request was read is no sign of life on a path that a leader
// relies on: mail stays where it is.
func (gr *Granter) GrantByMail(ctx context.Context, from string, req lease.Request) Answer {
	req.Urgent = true // nobody else asks with it
	return gr.grant(ctx, from, req, true)
}

func (gr *Granter) grant(ctx context.Context, from string, req lease.Request, mail bool) Answer {
	lead := gr.Term()
	if lead == nil {
		if node := gr.Leader(); node != "" && node != gr.Name() {
			return Answer{Leader: node}
		}
		return Answer{Leader: "?"}
	}
	if req.Node != from {
		return Answer{Wait: "the request names another node than the one that sent it"}
	}
	if why := gr.unfitToGrant(lead); why != "" {
		return Answer{Wait: why}
	}
	if a, ok := knowsBoot(gr.View(), req); !ok {
		return a
	}
	confirm := lead.Confirm
	if !req.Urgent {
		confirm = func(ctx context.Context) error {
			return gr.gatherer(lead).confirm(ctx, askers(gr.View()), func() error {
				ctx, cancel := context.WithTimeout(lead.Context, gr.Params().MaxAge)
				defer cancel()
				return lead.Confirm(ctx)
			})
		}
	}
	if err := confirm(ctx); err != nil {
		return Answer{Wait: "the term could not be confirmed: " + err.Error()}
	}
	lead.Mu.Lock()
	defer lead.Mu.Unlock()
	if lead.Context.Err() != nil {
		return Answer{Leader: "?"}
	}
	view := gr.View()
	if a, ok := knowsBoot(view, req); !ok {
		return a
	}
	// A daemon that has just started knows its boot and life, which name the incarnation, before it has applied its number.
	s := lease.Subject{Node: req.Node, Incarnation: view.Node(req.Node).Incarnation}
	if !lead.Grants.MayGrant(s) {
		return Answer{Wait: "a proof of the node's death is being committed"}
	}
	now := gr.Now()
	g := &lease.Grant{
		Nonce: req.Nonce, Node: req.Node, Incarnation: s.Incarnation, Leader: gr.Name(), Term: lead.Number, Applied: view.Index,
		LeaderBoot: gr.needs.BootID, LeaderTime: now, Hold: view.Holds(req.Node, s.Incarnation), Next: nextBeat(gr.Params(), now),
	}
	if mail && !gr.needs.Volume.ForMail(view, g) {
		return Answer{Wait: "node " + from + " is not known to be isolated"}
	}
	lead.Grants.Granted(s, now)
	return Answer{Grant: g}
}

// nextBeat is the time until the next beat but for what a request needs to arrive.
func nextBeat(p lease.Params, now lease.Instant) time.Duration {
	period := p.Renew * 24 / 25 // before the deadman asks by itself
	next := period - time.Duration(now)%period
	if next < period/2 { // just served out of turn, or late: the beat after
		return next + period/2
	}
	return next
}

// knowsBoot checks that the request comes from the living incarnation.
func knowsBoot(view *state.State, req lease.Request) (Answer, bool) {
	n := view.Node(req.Node)
	switch {
	case n == nil:
		return Answer{Wait: "node " + req.Node + " is not in the definition"}, false
	case n.Incarnation == 0 || member.BootKey(n.BootID, n.Life) != req.BootID:
		return Answer{Boot: true}, false
	case n.Dead != nil:
		return Answer{Dead: n.Dead.Sentence}, false
	case req.Incarnation != 0 && n.Incarnation != req.Incarnation:
		return Answer{Wait: "the request names another incarnation than the log"}, false
	}
	return Answer{}, true
}

// unfitToGrant says why this leader must not grant now: Empty: it may.
//
// That the log stands still is no reason. A grant rests on the term's first commit and on a round of confirmation, and
// a proof of death that is on its way into the log dooms its subject before it is proposed, however long it then takes.
func (gr *Granter) unfitToGrant(lead *member.Term) string {
	switch {
	case !gr.needs.Loop.Alive():
		return "the leader's loop does not run"
	case !lead.Ready():
		return "the leader has not applied an entry of its own term yet"
	}
	return ""
}
