package keys

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// Keys handles the renewal of keys on this node. Fields without a lock are accessed only from the loop goroutine.
type Keys struct {
	*member.Member
	needs   Needs
	id      *identity.Identity
	clients clientUses

	gossip   []uint64 // in force here
	renewing bool
	wanted   uint64        // the certificate number being waited for
	since    lease.Instant // when the wait started
	said     lease.Instant // when the certificate was last reported in use
	retry    lease.Instant // earliest retry after a failure
	checked  lease.Instant
	trust    trustState
	certs    *state.Certs // the log's list of keys when this node last applied it

	ringsLater bool // start the rings once the log is replayed to the trusted entry

	// The state of rotations in the leader's term, owned by the loop:
	term      *member.Term
	gossipKey *gossipRotation
	ca        *caRotation
}

// Links are the connections to other nodes and to clients. *peer.Peer implements it.
type Links interface {
	// CheckCertificates and CheckClients close the connections whose certificates are no longer valid.
	CheckCertificates()
	CheckClients()
	// Renewed re-establishes all connections with this node's new certificate.
	Renewed(ctx context.Context) error
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Identity *identity.Identity
	StateDir string // holds the clients' last-use times
	Port     string // on which nodes answer clients

	Links Links
	Log   Log
	Rings Rings
}

// Log is the replicated log, on the leader.
type Log interface {
	// Followers returns how much of the log each server has received.
	Followers() map[string]consensus.Follower
}

// Rings runs gossip. Its methods are called only from the loop.
type Rings interface {
	// Reconcile starts the rings that the definition needs.
	Reconcile(*cluster.Definition)
	// SetKeys puts keys in force. The first one signs.
	SetKeys(keys [][]byte) error
}

// VolumeMembers is the leader's list of members on the repository volume.
type VolumeMembers interface {
	// LeftOff reports whether the members that a rotation excludes have lost their places on the volume in use.
	LeftOff(*state.State) bool
}

// New returns a Keys, loading the times of the clients' last calls to this node.
func New(own *member.Member, needs Needs) *Keys {
	m := &Keys{Member: own, needs: needs, id: needs.Identity, gossipKey: &gossipRotation{}, ca: &caRotation{}}
	m.loadClientUses()
	member.Serve(own, rpcTakeCA, m.serveTakeCA)
	member.Serve(own, rpcClients, func(context.Context, string, []byte) (map[string]clientUse, error) { return m.clients.all(), nil })
	return m
}

// Lead takes the leader's next step in each rotation. Call it only from the leader's loop goroutine.
func (ks *Keys) Lead(t *member.Term, volume VolumeMembers, view *state.State, now lease.Instant) {
	if ks.term != t {
		ks.term, ks.gossipKey, ks.ca = t, &gossipRotation{}, &caRotation{}
	}
	ks.reconcileGossipRotation(t, view, now)
	ks.reconcileCARotation(t, volume, view, now)
}

// PostponeRings returns true while the log is replayed up to the entry that this node already trusts. Pass starts the
// rings afterwards. Call it only from the loop.
func (ks *Keys) PostponeRings() bool {
	if !ks.TrustsAhead(ks.View()) {
		return false
	}
	ks.ringsLater = true
	return true
}

// GossipKeys derives the log's current keys, for rings that are starting. The first one signs. Call it only from the
// loop goroutine.
func (ks *Keys) GossipKeys() ([][]byte, error) {
	numbers := ks.View().GossipKeyNumbers()
	keys, err := ks.gossipKeys(numbers)
	if err == nil {
		ks.gossip = numbers
	}
	return keys, err
}
