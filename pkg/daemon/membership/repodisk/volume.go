package repodisk

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Calls between nodes.
const (
	rpcMemberCert  = "card"
	rpcIntroduce   = "introduce"
	rpcKeepMembers = "keep-members"
	rpcDiskFits    = "disk-fits"
	rpcLook        = "look-volume"
	rpcVolumes     = "volumes"
)

// Volume manages this node's use of the repository volumes.
type Volume struct {
	*member.Member
	Hearsay Hearsay

	needs Needs

	repo    repoState
	Members *Members
	Spares  *Spares
	disk    diskState
	cut     cut
	down    atomic.Int32 // networks that this node has lost
	closing atomic.Bool

	formatting chan struct{} // semaphore, held while a volume is being formatted
	formatted  *lastFormat   // guarded by formatting
	renewal    renewal
	checking   atomic.Bool // ownVolume is reading a device
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Node       *config.Node
	Identity   *identity.Identity
	Logger     *slog.Logger // for the voter's process
	Clock      lease.Clock
	StartVoter func(context.Context, voter.Options) (voter.Proc, error)
	Format     func(repository.FormatOptions) (repository.UUID, error)
	Open       func(repository.Options) (*repository.Volume, error)

	Loop     grants.Loop
	Log      Log
	Links    Links
	Granter  Granter
	Probes   Probes
	Holder   Holder
	Watchdog Watchdog
	// StateStalls reports whether this node cannot write its log. It may be nil.
	StateStalls func() bool
}

// Log is the replicated log.
type Log interface {
	Leader() (server string, term uint64)
	// Followers returns the leader's view of the other servers.
	Followers() map[string]consensus.Follower
	// Stand starts an election, unless something holds it back.
	Stand(voting.Occasion) error
}

// Links closes the connections to a server.
type Links interface{ Drop(server string) }

// Granter decides about lease requests that came through the volume.
type Granter interface {
	GrantByMail(ctx context.Context, from string, r lease.Request) grants.Answer
}

// Probes finds out whether this node still reaches its networks.
type Probes interface {
	// Apart sets whether the two voting nodes hear each other only through the volume.
	Apart(bool)
	// Reach tells for each network whether its probe targets have answered since the cut.
	Reach(cut lease.Instant) map[string]repository.Reach
	// Unanswered lists the networks whose targets have never answered this daemon.
	Unanswered() []string
	// Plugged reports whether an interface with one of this node's addresses has a carrier. It needs no definition.
	Plugged() bool
}

// Holder describes what this node holds. Its methods are called only from the loop.
type Holder interface {
	Own() Own
	// MayRun reports whether any resource of a group may be running here.
	MayRun() bool
}

// Watchdog resets this node. Its method is called only from the loop.
type Watchdog interface{ Reset(why string) }

// Own is the state that this node reports on the volume.
type Own struct {
	Held  []repository.Held
	Down  map[string]string // the networks that it has lost
	Lease time.Duration     // see repository.Beat
}

// A Lead is the leader loop's state for the volumes, during one term.
type Lead struct {
	*member.Term
	volumes map[string]*volumeKeeping // by their ids
	spares  spareKeeping
}

// New returns a Volume, reading which volume was last in use.
func New(own *member.Member, needs Needs) *Volume {
	m := &Volume{Member: own, needs: needs, formatting: make(chan struct{}, 1)}
	m.repo.changed, m.repo.runs, m.repo.ends = make(chan struct{}, 1), map[string]*voterRun{}, map[string]voter.Report{}
	m.disk.init(m.Now())
	m.cut.Volume, m.Hearsay.Member = m, own
	m.Members, m.Spares = &Members{Member: own, needs: &m.needs, renewal: &m.renewal}, &Spares{Member: own, needs: &m.needs, volume: m}
	m.loadVolume()
	member.Serve(own, rpcMemberCert, m.serveMemberCert)
	member.Serve(own, rpcIntroduce, m.Members.serveIntroduce)
	member.Serve(own, rpcKeepMembers, m.Members.serveKeepMembers)
	member.Serve(own, rpcDiskFits, m.serveDiskFits)
	member.Serve(own, rpcStatus, func(context.Context, string, []byte) (*api.Repository, error) { return m.Status(m.View(), true), nil })
	member.Serve(own, rpcLook, m.serveLook)
	member.Serve(own, rpcVolumes, m.Spares.serveVolumes)
	member.Serve(own, rpcRenew, m.serveRenew)
	member.Serve(own, rpcLeave, m.serveLeave)
	return m
}

// Start keeps the voter's process and the heartbeats going until ctx ends.
func (vo *Volume) Start(ctx context.Context) {
	vo.Go(func(context.Context) { vo.keepVoter(ctx) })
	vo.Go(func(context.Context) { vo.keepDisk(ctx) })
	vo.Go(func(context.Context) { vo.watchReach(ctx) })
	vo.Go(func(context.Context) { vo.watchOlder(ctx) })
}

// Close gives the voter to another node. No heartbeat is written after it.
func (vo *Volume) Close() {
	vo.closing.Store(true)
	vo.EndVoter()
}

// NewLead returns the Lead for a new term.
func NewLead(t *member.Term) *Lead { return &Lead{Term: t, volumes: map[string]*volumeKeeping{}} }

// Kept returns the list of members that was in force on a volume at the leader's last comparison, or "" if it is
// unknown. Call it only from the loop goroutine.
func (l *Lead) Kept(uuid string) string {
	if k := l.volumes[uuid]; k != nil {
		return k.done
	}
	return ""
}

// Known returns the volume last known to be in use, or nil if there is none.
func (vo *Volume) Known() *cluster.Repository {
	if k := vo.repo.known.Load(); k != nil {
		return k.Volume
	}
	return nil
}

// NetworksLost notes how many networks this node has lost.
func (vo *Volume) NetworksLost(n int) {
	vo.down.Store(int32(n))
	syncs.Wake(vo.repo.changed)
}

// Granted records that this node has accepted a grant. A grant that came over the networks shows that they reach this
// node.
func (vo *Volume) Granted(g *lease.Grant, requested, at lease.Instant) {
	vo.disk.lastAsked.Store(int64(requested))
	if !g.Isolated {
		vo.disk.lastNet.Store(int64(at))
	}
	vo.cut.renewing.Store(g.RenewsOnly)
}

// Bears reports whether the newest grant came by mail, and this node has kept its groups under it.
func (vo *Volume) Bears() bool { return vo.cut.renewing.Load() }

// CanRead reports whether this node can use the volume of that id.
func (vo *Volume) CanRead(uuid string) bool {
	rep := vo.repo.reportOf(uuid)
	open := vo.disk.trouble.Load() == nil && vo.Used() != nil && vo.Used().UUID == uuid
	return open || rep != nil && (rep.State == voter.Running || rep.Host != "")
}

// NewLife resets the state for the next incarnation of this boot. Call it only from the loop goroutine.
func (vo *Volume) NewLife() { vo.Shared.Poison = "" }
