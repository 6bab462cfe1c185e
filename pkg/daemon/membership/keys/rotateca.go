package keys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// Rotation of the cluster's CA, while the cluster runs (pkg/daemon/membership/keys/doc.go; the rules are in
// pkg/core/state/ca.go). The leader creates the new CA, sends its key to each member over a connection that it has itself
// opened to the member's address, and proposes the next step when the log shows that every member is ready for it. On
// every pass, each node compares the log with what it has.
//
// If the key was lost with the previous leader, the new leader creates another CA. No one uses a key until all members
// hold it.

const (
	rpcTakeCA = "take-ca"

	trustRetry = time.Minute // after a failure to follow the log
	giveLimit  = 3 * time.Second
	caLimit    = 10 * time.Second // timeout for one step of the rotation
)

// trustState is the loop's record of the CAs that this node trusts.
type trustState struct {
	done  *state.CA // the log's CA state when this node last applied it
	busy  bool
	retry lease.Instant
	said  lease.Instant // when this node last reported holding the next CA
}

// follows reports whether this node trusts the CAs that the log names.
func (t *trustState) follows(view *state.State) bool { return view.CA == nil || view.CA == t.done }

func termsOf(view *state.State) identity.Terms {
	signs, trusted := view.SigningCA()
	t := identity.Terms{Signs: signs, Trusted: trusted, At: view.Index, CrossSignedChain: view.CA.CrossSignedChain}
	if next := view.NextCA(); next != nil && next.Used != 0 {
		t.CrossSignedChain = append(slices.Clip(t.CrossSignedChain), next.CrossSigned)
	}
	for _, node := range slices.Sorted(maps.Keys(view.CA.MemberCerts)) {
		t.MemberCerts = append(t.MemberCerts, view.CA.MemberCerts[node])
	}
	return t
}

// TrustsAhead reports whether this node trusts a newer entry than view has, because the log is being replayed after a
// start. The CAs and gossip keys in view are then obsolete.
func (ks *Keys) TrustsAhead(view *state.State) bool {
	return view.Index < ks.id.TrustedAt()
}

// reconcileTrust makes this node trust the CAs that the log names, and reports to the log when it holds the next CA.
// Call it only from the loop goroutine.
func (ks *Keys) reconcileTrust(view *state.State, now lease.Instant) {
	k := &ks.trust
	if k.busy || now < k.retry {
		return
	}
	if !k.follows(view) {
		terms, ca := termsOf(view), view.CA
		if !ks.id.Follows(terms) {
			k.busy = true
			ks.Go(func(context.Context) {
				err := ks.id.Follow(terms)
				ks.OnLoop(func() { ks.gotFollowed(ca, err) })
			})
			return
		}
		k.done = ca
	}
	next := view.NextCA()
	if next == nil || next.Name == "" || next.Held[ks.Name()] != "" || !ks.id.HoldsCA(next.Name) || k.said != 0 && now.Sub(k.said) < sayAgain {
		return
	}
	k.said = now
	ks.Submit(&state.Command{CA: &state.CAStep{Step: state.CAHold, Name: next.Name, Node: ks.Name(), MemberCert: ks.id.MemberCertDigest()}})
}

func (ks *Keys) gotFollowed(ca *state.CA, err error) {
	k := &ks.trust
	k.busy = false
	if err != nil {
		k.retry = ks.Now().Add(trustRetry)
		ks.Log().Error("cannot switch to the CA that the cluster uses", "error", err)
		return
	}
	k.done = ca
	ks.needs.Links.CheckCertificates()
	ks.Log().Info("the CAs that this node trusts have changed", "signs", ks.id.SigningCA())
}

// serveTakeCA receives the key of the next CA. The sender does not matter, because the key counts only if the log names
// it.
func (ks *Keys) serveTakeCA(_ context.Context, _ string, n identity.NewCA) ([]byte, error) {
	view := ks.View()
	if next := view.NextCA(); next == nil || next.Name != n.Name() {
		return nil, errors.New("this node's log does not name that CA yet")
	}
	return nil, ks.id.TakeCA(&n, view.Index)
}

// caRotation is the leader loop's state of a rotation of the CA.
type caRotation struct {
	busy  atomic.Bool
	made  *identity.NewCA // created by this leader in this term; guarded by busy
	ready lease.Instant   // since when the old CA could be forgotten; 0 if it cannot
}

// reconcileCARotation takes the next step in the rotation of the CA. Call it only from the leader's loop goroutine.
func (ks *Keys) reconcileCARotation(led *member.Term, volume VolumeMembers, view *state.State, now lease.Instant) {
	r := ks.ca
	next := view.NextCA()
	if next == nil || r.busy.Load() {
		return
	}
	var step *state.CAStep
	waits := len(view.CAWaits()) > 0 || view.NextGossipStep() != nil || !volume.LeftOff(view)
	switch {
	case next.Used != 0 && waits:
		r.ready = 0
		return
	case next.Used != 0 && r.ready == 0:
		r.ready = now
		return
	case next.Used != 0 && now.Sub(r.ready) < gossipSettle: // give the repository voter, which is not a member, time to follow
		return
	case next.Used != 0:
		step = &state.CAStep{Step: state.CAForget, Name: next.Name}
	case !waits && next.Name != "":
		step = &state.CAStep{Step: state.CAUse, Name: next.Name}
	}
	r.busy.Store(true)
	ks.Go(func(context.Context) {
		defer r.busy.Store(false)
		ctx, cancel := context.WithTimeout(led.Context, caLimit)
		defer cancel()
		var err error
		if step == nil {
			step, err = ks.spreadCA(ctx, r, view)
		}
		if err == nil && step != nil {
			err = ks.proposeCAStep(ctx, led, step)
		}
		if err != nil && led.Context.Err() == nil {
			ks.Log().Warn("a step of the CA's rotation failed; trying again", "error", err)
		}
	})
}

func (ks *Keys) proposeCAStep(ctx context.Context, led *member.Term, step *state.CAStep) error {
	res, err := ks.Commit(ctx, &state.Command{Term: led.Number, CA: step})
	if err == nil && res.Refused != "" {
		err = errors.New(res.Refused)
	}
	if err != nil {
		return fmt.Errorf("step %s: %w", step.Step, err)
	}
	return nil
}

// spreadCA sends the next CA to the members that do not hold it. If this leader does not hold it either, it creates a
// new one for the log to name.
func (ks *Keys) spreadCA(ctx context.Context, r *caRotation, view *state.State) (*state.CAStep, error) {
	name := view.NextCA().Name
	if !ks.id.HoldsCA(name) {
		if made := r.made; made != nil && made.Name() == name {
			return nil, ks.id.TakeCA(made, view.Index)
		}
		made, crossSigned, former, err := ks.id.NextCA()
		if err != nil {
			return nil, err
		}
		r.made = made
		return &state.CAStep{Step: state.CAOffer, Name: made.Name(), Former: former, CrossSigned: crossSigned}, nil
	}
	ca, err := ks.id.GiveCA(name)
	if err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	for _, node := range view.NodeNames() { // including a node that was left out but is back in time
		if node == ks.Name() || view.NextCA().Held[node] != "" || !view.Node(node).Alive() {
			continue
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, giveLimit)
			defer cancel()
			if _, err := member.Ask[[]byte](ctx, ks.Member, node, rpcTakeCA, ca); err != nil {
				ks.Log().Info("a node has not accepted the new CA yet; asking it again", "to", node, "error", err)
			}
		})
	}
	wg.Wait()
	return nil, nil
}

// Authority describes the CA for the status.
func (ks *Keys) Authority(view *state.State) api.Authority {
	name, _ := view.SigningCA()
	a := api.Authority{Name: name, Waits: view.CAWaits()}
	if name == "" {
		a.Name = ks.id.SigningCA()
	}
	if next := view.NextCA(); next != nil && next.Used != 0 {
		a.Step = api.AuthorityUse
	} else if next != nil {
		a.Step = api.AuthorityTrust
	}
	for _, node := range view.NodeNames() {
		if view.CAExcludes(node) {
			a.Left = append(a.Left, node)
		}
	}
	return a
}
