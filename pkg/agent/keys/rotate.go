package keys

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Rotation of certificates and of the gossip key, while the cluster runs. What is to be done stands in the log
// (pkg/state/keys.go, which also argues why it is safe), so that it survives every crash and change of leader, and a
// node that was away does its part when it is back: each pass compares what the log says with what this node has.
//
// A certificate: the log gives out a number. Each node in its turn makes itself a key and a certificate of that number
// (every member holds the CA's key), stores them, makes its connections anew beside the old ones, and only then says in
// the log that older ones are void. Until it has said so both are good; so at no moment is there a living node that the
// others do not let in.
//
// Safety. A lease request or an append that waits on a connection which is made anew gets its answer (links) or is sent
// again (raft, within milliseconds, one node at a time), so that neither a voter's majority nor a deadman's grant is
// missed; were one missed all the same, it is a lost connection as any other, and nothing rests on its not happening.
// The deadman, the log and the repository know no certificate.
//
// The gossip key: three entries, add, use and remove. Between them the leader waits until every living node has the
// entry before. A node that lags or was away is deaf on the rings until it has the log, which comes over other
// connections; and the rings are a hint.

const (
	// renewPatience is how long a node lets the ones before it in the definition renew their certificates before it
	// goes ahead.
	renewPatience = 20 * time.Second
	// renewLimit bounds the remaking of connections; a call that takes longer is cut off.
	renewLimit = 40 * time.Second
	// sayAgain is how often a node repeats that it uses a certificate, until the log has it; checkCerts how often it
	// looks whether connections made under void ones are left.
	sayAgain   = 2 * time.Second
	checkCerts = time.Second
	// gossipSettle is for every node to apply what it has stored, between two steps.
	gossipSettle = 2 * time.Second
)

// CertFloor is the lowest number of a node's certificate that is good, by the newest state here.
func (ks *Keys) CertFloor(node string) uint64 { return ks.View().CertFloor(node) }

// Pass makes this node follow what the log says of certificates and keys. Of the loop.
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
		if c := ks.untold(view, now); c != nil {
			ks.said = now
			ks.Submit(c)
		}
	}
}

// renewInTurn renews this node's certificate when the living nodes before it have theirs, so that one node's connections are
// made anew at a time. It waits renewPatience for each of them: those that come after a silent one then keep their order.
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
	ks.said, ks.trust.done = 0, nil // the CA of the certificate before may be forgotten now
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

// gossipRotation is what a leader's loop knows of a rotation of the gossip key.
type gossipRotation struct {
	next  state.GossipKey // the step that is waited for
	since lease.Instant
	index uint64 // which every living node must have
	busy  atomic.Bool
}

// tendGossipRotation takes the next step of a rotation when every living node has the one before. Of the leader's loop.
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
