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

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Rotation of the cluster's CA, while the cluster runs (docs/design/0011-rotation-of-the-ca.md; the rules are in
// pkg/state/ca.go). The leader makes the new CA, gives its key to each member over a connection that it has made itself
// to the member's address, and proposes the next step when the log says that every member is ready for it. Each node
// compares what the log says with what it has, in each pass.
//
// A new leader that has not the key, because the one before was lost with it, makes another CA: until all members hold
// a key nobody uses it.

const (
	rpcTakeCA = "take-ca"

	trustRetry = time.Minute // after a failure to do what the log says
	giveLimit  = 3 * time.Second
	caLimit    = 10 * time.Second // for one look at what the rotation needs
)

// trustState is what the loop knows of the CAs that this node trusts.
type trustState struct {
	done  *state.CA // what the log said when this node last did so
	busy  bool
	retry lease.Instant
	said  lease.Instant // that this node holds the next CA
}

// follows reports whether this node trusts whom the log says.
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

// TrustsAhead reports whether this node goes by a newer entry than this state has: the log is being read again after a
// start. What the state says of CAs and gossip keys is over then.
func (ks *Keys) TrustsAhead(view *state.State) bool {
	return view.Index < ks.id.TrustedAt()
}

// tendTrust makes this node trust whom the log says, and tells the log when it holds the next CA. Of the loop.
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

// serveTakeCA takes the key of the next CA. Whoever sends it: it counts only if the log names it.
func (ks *Keys) serveTakeCA(_ context.Context, _ string, n identity.NewCA) ([]byte, error) {
	view := ks.View()
	if next := view.NextCA(); next == nil || next.Name != n.Name() {
		return nil, errors.New("this node's log does not name that CA yet")
	}
	return nil, ks.id.TakeCA(&n, view.Index)
}

// caRotation is what a leader's loop knows of a rotation of the CA.
type caRotation struct {
	busy  atomic.Bool
	made  *identity.NewCA // by this leader in this term; of whoever has busy
	ready lease.Instant   // since when nothing is in the way of forgetting the old one; 0: something is
}

// tendCARotation does what the rotation of the CA needs next. Of the leader's loop.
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
	case next.Used != 0 && now.Sub(r.ready) < gossipSettle: // for the repository voter, which is no member, to follow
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

// spreadCA gives the next CA to the members that do not hold it. If this leader does not itself, it makes one, for the
// log to name.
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
	for _, node := range view.NodeNames() { // also to one that was left out and is back in time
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

// Authority is what the status says of the CA.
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
