// Package keys renews what nodes and clients prove themselves with, while the cluster runs: certificates, the cluster's
// CA, the gossip key, and the list of the members' keys; and it gives certificates to clients.
package keys

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Keys is this node's part in the renewal of keys. What has no lock is the loop's alone.
type Keys struct {
	*member.Member
	needs   Needs
	id      *identity.Identity
	clients clientUses

	gossip   []uint64 // in force here
	renewing bool
	wanted   uint64        // the number that is waited for
	since    lease.Instant // since when
	said     lease.Instant // that the certificate is in use
	retry    lease.Instant // not before, after a failure
	checked  lease.Instant
	trust    trustState
	certs    *state.Certs  // what the log said when this node last went by its list of keys
	behind   lease.Instant // when a daemon was there that knows of no such list

	ringsLater bool // when the log has been read as far as this node goes by it

	// What a leader's loop knows of rotations in its term:
	term      *member.Term
	gossipKey *gossipRotation
	ca        *caRotation
	daemons   *daemons
}

// Links are the connections to other nodes and to clients; *peer.Peer is one.
type Links interface {
	// CheckCertificates and CheckClients end the connections that were made under certificates which are void now.
	CheckCertificates()
	CheckClients()
	// Renewed makes all connections anew under this node's new certificate.
	Renewed(ctx context.Context) error
}

// Needs are what keys need of the rest of the daemon.
type Needs struct {
	Identity *identity.Identity
	StateDir string // has the last uses of clients
	Port     string // on which nodes answer clients
	// VoterOutlives is for how long a repository voter may outlive its daemon.
	VoterOutlives time.Duration

	Links  Links
	Log    Log
	Rings  Rings
	Survey Survey
}

// Log is the replicated log, on the leader.
type Log interface {
	// Followers tells how far each server has received the log.
	Followers() map[string]consensus.Follower
}

// Rings runs gossip. Its methods are called only from the loop.
type Rings interface {
	// Tend starts the rings that the definition needs.
	Reconcile(*cluster.Definition)
	// SetKeys puts keys in force. The first one signs.
	SetKeys(keys [][]byte) error
}

// Survey asks other nodes which daemon they run.
type Survey interface {
	// Daemons leaves out the nodes that do not answer.
	Daemons(ctx context.Context, nodes []string) map[string]Daemon
}

// VolumeMembers is the leader's list of members on the repository volume.
type VolumeMembers interface {
	// LeftOff reports whether the members that a rotation excludes have lost their places on the volume in use.
	LeftOff(*state.State) bool
}

// New reads when clients called this node last.
func New(own *member.Member, needs Needs) *Keys {
	m := &Keys{Member: own, needs: needs, id: needs.Identity, gossipKey: &gossipRotation{}, ca: &caRotation{}, daemons: &daemons{}}
	m.loadClientUses()
	member.Serve(own, rpcTakeCA, m.serveTakeCA)
	member.Serve(own, rpcClients, func(context.Context, string, []byte) (map[string]clientUse, error) { return m.clients.all(), nil })
	return m
}

// Lead does what rotations need next of the leader. Of the leader's loop.
func (ks *Keys) Lead(t *member.Term, volume VolumeMembers, view *state.State, now lease.Instant) {
	if ks.term != t {
		ks.term, ks.gossipKey, ks.ca, ks.daemons = t, &gossipRotation{}, &caRotation{}, &daemons{}
	}
	ks.reconcileDaemons(t, view, now)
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

// GossipKeys makes the keys that the log has now, for rings that begin. The first one signs. Of the loop.
func (ks *Keys) GossipKeys() ([][]byte, error) {
	numbers := ks.View().GossipKeyNumbers()
	keys, err := ks.gossipKeys(numbers)
	if err == nil {
		ks.gossip = numbers
	}
	return keys, err
}
