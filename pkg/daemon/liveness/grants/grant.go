package grants

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Method is the call by which a node asks for its lease.
const Method = "lease"

// ProgressLimit is how long one pass of the loop may take before the loop no longer counts as alive, for carrying
// requests and, on the leader, for granting them. It need not follow the tolerance, because a request waits for the
// next pass.
const ProgressLimit = 2 * time.Second

// Answer is the leader's answer on the wire. Exactly one of the fields is set.
type Answer struct {
	Grant *lease.Grant `json:"grant,omitempty"`
	// Leader names the other node that is the leader, or is "?" if none is known here.
	Leader string `json:"leader,omitempty"`
	// Boot asks the node to introduce this boot first: the log does not know it.
	Boot bool `json:"boot,omitempty"`
	// Dead means that the requesting incarnation is proven dead and must not continue.
	Dead string `json:"dead,omitempty"`
	// Wait says why there is no grant now.
	Wait string `json:"wait,omitempty"`
}

// A Granter is the leader's side of the lease.
type Granter struct {
	*member.Member
	needs Needs
	lists lists

	mu        sync.Mutex
	term      *member.Term // the term that gathering belongs to
	gathering *gatherer
}

// Needs lists a Granter's dependencies on the rest of the daemon.
type Needs struct {
	BootID string // this machine's; the leader's clock is tied to its boot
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

// New returns a Granter, which answers requests as soon as the log is open.
func New(own *member.Member, needs Needs) *Granter {
	m := &Granter{Member: own, needs: needs}
	member.Serve(own, Method, func(ctx context.Context, from string, req lease.Request) (Answer, error) {
		return m.Grant(ctx, from, req), nil
	})
	return m
}

// gatherer returns the gatherer for a term's requests.
func (gr *Granter) gatherer(t *member.Term) *gatherer {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if gr.term != t {
		gr.term, gr.gathering = t, &gatherer{}
	}
	return gr.gathering
}

// Grant decides on one request. The order matters: the round that confirms the term starts after the request has
// arrived. Then, under the ledger's lock, the leader reads its own state, records the grant and builds the list. A
// proof against the incarnation is therefore either not yet proposed, and counts from this grant, or prevents the grant
// (attacks A1, A9, A11).
func (gr *Granter) Grant(ctx context.Context, from string, req lease.Request) Answer {
	if gr.Term() != nil && req.Node == from {
		gr.Heard(from, detector.PathLease)
	}
	return gr.grant(ctx, from, req, false)
}

// GrantByMail decides on a request that came through the repository volume. It follows the same rules in the same order
// as Grant, but grants only to an isolated node, and only for stopping. Reading such a request is not a sign of life on
// any path that a leader relies on, because mail stays on the volume.
func (gr *Granter) GrantByMail(ctx context.Context, from string, req lease.Request) Answer {
	req.Urgent = true // there are no other requests to wait for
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
	lead.NoteApplied(from, req.Applied)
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
				ctx, cancel := context.WithTimeout(lead.Context, gr.Params().Limits().Answer)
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
	// A daemon that has just started knows its boot and life, which identify the incarnation, before it has applied the
	// incarnation's number.
	s := lease.Subject{Node: req.Node, Incarnation: view.Node(req.Node).Incarnation}
	if !lead.Grants.MayGrant(s) {
		return Answer{Wait: "a proof of the node's death is being committed"}
	}
	now := gr.Now()
	g := &lease.Grant{
		Nonce: req.Nonce, Node: req.Node, Incarnation: s.Incarnation, Leader: gr.Name(), Term: lead.Number, Applied: view.Index,
		LeaderBoot: gr.needs.BootID, LeaderTime: now, Hold: gr.lists.of(view, s), Next: nextBeat(gr.Params(), now),
	}
	if mail && !gr.needs.Volume.ForMail(view, g) {
		return Answer{Wait: "node " + from + " is not known to be isolated"}
	}
	lead.Grants.Granted(s, now)
	return Answer{Grant: g}
}

// nextBeat returns the time until the next beat, less the time that a request needs to arrive.
func nextBeat(p lease.Params, now lease.Instant) time.Duration {
	period := p.Renew * 24 / 25 // before the deadman asks by itself
	next := period - time.Duration(now)%period
	if next < period/2 { // just served out of turn, or late: use the following beat
		return next + period/2
	}
	return next
}

// knowsBoot checks that the request comes from the live incarnation.
func knowsBoot(view *state.State, req lease.Request) (Answer, bool) {
	n := view.Node(req.Node)
	switch {
	case n == nil:
		return Answer{Wait: "node " + req.Node + " is not in the definition"}, false
	case n.Incarnation == 0 || member.BootKey(n.BootID, n.Life) != req.BootID:
		return Answer{Boot: true}, false
	case n.Dead != nil:
		return Answer{Dead: n.Dead.Sentence}, false
	case n.Resetting != "" && view.Definition.Settings.TakeDisks: // some of its disks may be gone
		return Answer{Wait: "node " + req.Node + " must reset: " + n.Resetting}, false
	case req.Incarnation != 0 && n.Incarnation != req.Incarnation:
		return Answer{Wait: "the request names another incarnation than the log"}, false
	}
	return Answer{}, true
}

// unfitToGrant returns why this leader must not grant now, or "" if it may.
//
// A stalled log is not a reason. A grant relies on the term's first commit and on a round of confirmation, and a proof
// of death dooms its subject before it is proposed, however long it then takes to reach the log.
func (gr *Granter) unfitToGrant(lead *member.Term) string {
	switch {
	case !gr.needs.Loop.Alive():
		return "the leader's loop does not run"
	case !lead.Ready():
		return "the leader has not applied an entry of its own term yet"
	}
	return ""
}
