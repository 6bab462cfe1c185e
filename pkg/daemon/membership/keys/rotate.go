package keys

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Rotation of certificates and of the gossip key, while the cluster runs. The pending work is stored in the log
// (pkg/core/state/keys.go, which also argues why it is safe), so it survives every crash and change of leader, and a node
// that was away does its part when it is back: each pass compares the log with what this node has.
//
// Certificates: the log assigns a number. Each node in turn creates a key and a certificate with that number (every
// member holds the CA's key), stores them, and opens new connections alongside the old ones. Only then does it declare
// in the log that its older certificates are invalid. Until then both are valid, so there is never a live node that the
// others reject.
//
// Safety: a lease request or an append that waits on a connection being replaced gets its answer (links) or is sent
// again (raft, within milliseconds, one node at a time), so neither a voter's majority nor a deadman's grant is missed.
// If one were missed anyway, that would be an ordinary lost connection, and safety does not depend on avoiding it. The
// deadman, the log and the repository know nothing of certificates.
//
// The gossip key takes three entries: add, use and remove. Between them the leader waits until every live node has the
// previous entry. A node that lags or was away is deaf on the rings until it has the log, which comes over other
// connections; and the rings are only a hint.

const (
	// renewPatience is how long a node waits for the nodes before it in the definition to renew their certificates
	// before it goes ahead.
	renewPatience = 20 * time.Second
	// renewLimit is the timeout for re-establishing connections; a call that takes longer is cut off.
	renewLimit = 40 * time.Second
	// sayAgain is how often a node repeats that it uses a certificate, until the log has it. checkCerts is how often it
	// checks for connections that still use invalid certificates.
	sayAgain   = 2 * time.Second
	checkCerts = time.Second
	// gossipSettle is the pause between two steps, for every node to apply the entries that it has stored.
	gossipSettle = 2 * time.Second
)

// CertFloor returns the lowest valid number of a node's certificate, according to the newest local state.
func (ks *Keys) CertFloor(node string) uint64 { return ks.View().CertFloor(node) }

// Pass brings this node's certificates and keys into line with the log. Call it only from the loop goroutine.
func (ks *Keys) Pass(view *state.State, now lease.Instant) {
	if ks.TrustsAhead(view) {
		return
	}
	if ks.ringsLater {
		ks.ringsLater = false
		ks.needs.Rings.Reconcile(view.Definition)
	}
	if numbers := view.GossipKeyNumbers(); ks.gossip != nil && !slices.Equal(numbers, ks.gossip) {
		ks.changeGossipKeys(numbers)
	}
	if now.Sub(ks.checked) >= checkCerts {
		ks.checked = now
		ks.reconcileClients(view, ks.Wall())
		if view.Certs != nil {
			ks.needs.Links.CheckCertificates()
		}
	}
	if view.CA != nil {
		ks.reconcileTrust(view, now)
	}
	ks.followMemberKeys(view)
	own := ks.id.Number()
	switch {
	case ks.renewing || view.Node(ks.Name()) == nil || !ks.trust.follows(view):
	case own < view.CertWanted(ks.Name()):
		ks.renewInTurn(view, now)
	case ks.said == 0 || now.Sub(ks.said) >= sayAgain:
		if c := ks.untold(view); c != nil {
			ks.said = now
			ks.Submit(c)
		}
	}
}

// renewInTurn renews this node's certificate once the live nodes before it have renewed theirs, so that only one node
// reconnects at a time. It waits renewPatience for each of them, so that the nodes after a silent one keep their order.
func (ks *Keys) renewInTurn(view *state.State, now lease.Instant) {
	number := view.CertWanted(ks.Name())
	if ks.wanted != number {
		ks.wanted, ks.since = number, now
	}
	if now < ks.retry {
		return
	}
	before := 0
	for _, name := range view.NodeNames() {
		if name == ks.Name() {
			break
		}
		if view.CertWanted(name) != 0 && view.Node(name).Alive() {
			before++
		}
	}
	if now.Sub(ks.since) < time.Duration(before)*renewPatience {
		return
	}
	ks.renewing = true
	ks.Go(func(context.Context) {
		err := ks.id.Renew(number)
		if err == nil {
			ctx, cancel := context.WithTimeout(ks.Context(), renewLimit)
			defer cancel()
			if left := ks.needs.Links.Renewed(ctx); left != nil {
				ks.Log().Warn("some connections still use the old certificate; closing them", "error", left)
			}
		}
		ks.OnLoop(func() { ks.gotRenewed(err) })
	})
}

func (ks *Keys) gotRenewed(err error) {
	ks.renewing = false
	if err != nil {
		ks.retry = ks.Now().Add(renewPatience / 2)
		ks.Log().Error("cannot renew this node's certificate; the old one is still valid, and the node will try again", "error", err)
		return
	}
	ks.said, ks.trust.done = 0, nil // the previous certificate's CA may be forgotten now
	if d := ks.View().Definition; d != nil && d.Repository() != nil {
		ks.said = ks.Now().Add(voterFollows - sayAgain)
	}
	ks.Log().Info("this node uses a renewed certificate", "number", ks.id.Number())
}

func (ks *Keys) gossipKeys(numbers []uint64) ([][]byte, error) {
	var out [][]byte
	for _, n := range numbers {
		k, err := ks.id.GossipKeyNumber(n, ks.View().GossipKeyCA(n))
		if err != nil {
			return nil, fmt.Errorf("make gossip key %d: %w", n, err)
		}
		out = append(out, k)
	}
	return out, nil
}

func (ks *Keys) changeGossipKeys(numbers []uint64) {
	keys, err := ks.gossipKeys(numbers)
	if err == nil {
		err = ks.needs.Rings.SetKeys(keys)
	}
	ks.gossip = numbers
	if err != nil {
		ks.Log().Error("cannot change the gossip keys; heartbeats continue on the other paths", "error", err)
		return
	}
	ks.Log().Info("changing the gossip keys", "sent_with", numbers[0], "understood", numbers)
}

// gossipRotation is the leader loop's state of a rotation of the gossip key.
type gossipRotation struct {
	next  state.GossipKey // the step being waited for
	since lease.Instant
	index uint64 // the entry that every live node must have
	busy  atomic.Bool
}

// reconcileGossipRotation takes the next step of a rotation once every live node has the previous one. Call it only from the
// leader's loop goroutine.
func (ks *Keys) reconcileGossipRotation(led *member.Term, view *state.State, now lease.Instant) {
	r := ks.gossipKey
	next := view.NextGossipStep()
	switch {
	case next == nil:
		r.next = state.GossipKey{}
		return
	case r.next != *next:
		r.next, r.since, r.index = *next, now, view.Index
		return
	case now.Sub(r.since) < gossipSettle || r.busy.Load():
		return
	}
	followers := ks.needs.Log.Followers()
	for _, name := range view.NodeNames() {
		if n := view.Node(name); name != ks.Name() && n.Alive() && followers[n.RaftID].LastIndex < r.index {
			return
		}
	}
	r.busy.Store(true)
	ks.Go(func(context.Context) {
		defer r.busy.Store(false)
		ctx, cancel := context.WithTimeout(led.Context, 5*time.Second)
		defer cancel()
		if res, err := ks.Commit(ctx, &state.Command{Term: led.Number, GossipKey: next}); err != nil || res.Refused != "" {
			ks.Log().Warn("a step of the gossip key's rotation failed; trying again", "step", next.Step, "refused", res.Refused, "error", err)
		}
	})
}
