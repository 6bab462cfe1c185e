// Package volume uses the repository volume: it keeps the voter's process of this node running, exchanges heartbeats
// and mail with the other nodes over the volume, and as the leader it keeps the list of members there and puts a spare
// volume to use when the one in use is lost.
package volume

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/grants"
	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/voter"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/repository"
	"github.com/holdfast-ha/holdfast/pkg/state"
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

// Volume is what this node knows of the repository volumes, and does with them.
type Volume struct {
	*member.Member
	needs Needs

	repo    repoState
	Members *Members
	Spares  *Spares
	disk    diskState
	cut     cut
	down    atomic.Int32 // networks that this node has lost
	closing atomic.Bool

	formatting chan struct{} // has one place: a volume is being formatted
	formatted  *lastFormat   // by who has that place

}

// Needs are what it needs of the rest of the daemon.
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
}

// Log is the replicated log.
type Log interface {
	Leader() (server string, term uint64)
	// Followers returns the servers as the leader hears them.
	Followers() map[string]consensus.Follower
	// Hurry makes this node stand for election now.
	Hurry() error
}

// Links closes the connections to a server.
type Links interface{ Drop(server string) }

// Granter decides about lease requests that came through the volume.
type Granter interface {
	GrantByMail(ctx context.Context, from string, r lease.Request) grants.Answer
}

// Probes finds out whether this node still reaches its networks.
type Probes interface {
	// Apart is told whether the two voting nodes hear each other only through the volume.
	Apart(bool)
	// Reach tells for each network whether its probe targets have answered since the cut.
	Reach(cut lease.Instant) map[string]repository.Reach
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

// concealFormat is the format of the state from which daemons understand encrypted payloads on a volume.
const concealFormat = 9

// conceals reports whether payloads on a volume are encrypted.
func conceals(view *state.State) bool { return len(view.BehindFormat(concealFormat)) == 0 }

// Own is what this node says of itself on the volume.
type Own struct {
	Held  []repository.Held
	Down  map[string]string // the networks that it has lost
	Lease time.Duration     // see repository.Beat
}

// A Lead is what a leader's loop knows of the volumes in its term.
type Lead struct {
	*member.Term
	volumes map[string]*volumeKeeping // by their ids
	spares  spareKeeping
}

// New reads which volume was in use.
func New(own *member.Member, needs Needs) *Volume {
	m := &Volume{Member: own, needs: needs, formatting: make(chan struct{}, 1)}
	m.repo.changed, m.repo.runs, m.repo.words = make(chan struct{}, 1), map[string]*voterRun{}, map[string]string{}
	m.disk.init(m.Now())
	m.cut.Volume = m
	m.Members, m.Spares = &Members{Member: own, needs: &m.needs}, &Spares{Member: own, needs: &m.needs, volume: m}
	m.loadVolume()
	member.Serve(own, rpcMemberCert, m.serveMemberCert)
	member.Serve(own, rpcIntroduce, m.Members.serveIntroduce)
	member.Serve(own, rpcKeepMembers, m.Members.serveKeepMembers)
	member.Serve(own, rpcDiskFits, serveDiskFits)
	member.Serve(own, rpcLook, m.serveLook)
	member.Serve(own, rpcVolumes, m.Spares.serveVolumes)
	return m
}

// Start keeps the voter's process and the heartbeats going until ctx ends.
func (vo *Volume) Start(ctx context.Context) {
	vo.Go(func(context.Context) { vo.keepVoter(ctx) })
	vo.Go(func(context.Context) { vo.keepDisk(ctx) })
}

// Close gives the voter to another node. No heartbeat is written after it.
func (vo *Volume) Close() {
	vo.closing.Store(true)
	vo.EndVoter()
}

// NewLead is for a term that begins.
func NewLead(t *member.Term) *Lead { return &Lead{Term: t, volumes: map[string]*volumeKeeping{}} }

// Kept is the list of members that was in force on a volume at the leader's last comparison; empty: it is not known. Of
// the loop.
func (l *Lead) Kept(uuid string) string {
	if k := l.volumes[uuid]; k != nil {
		return k.done
	}
	return ""
}

// Known is the volume that was in use when this node last knew; nil: none.
func (vo *Volume) Known() *cluster.Repository {
	if k := vo.repo.known.Load(); k != nil {
		return k.Volume
	}
	return nil
}

// NetworksLost notes how many networks this node has lost.
func (vo *Volume) NetworksLost(n int) {
	vo.down.Store(int32(n))
	wake(vo.repo.changed)
}

// Granted notes that this node has taken a grant: one that came over the networks shows that they reach it.
func (vo *Volume) Granted(g *lease.Grant, at lease.Instant) {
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

// NewLife begins anew with the next incarnation of this boot. Of the loop.
func (vo *Volume) NewLife() { vo.Shared.Poison = "" }
