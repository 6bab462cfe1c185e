package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/inspect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/locks"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/operate"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/orders"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/record"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/reload"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/testtool"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/evidence"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/decisions"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/adoption"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/connections"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/disks"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/load"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/mirrors"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/probeport"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/routes"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/standby"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/arming"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/boot"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/heartbeat"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/migration"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/join"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/keys"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/recovery"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/voters"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/interfaces"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/prober"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/salvage"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A member is this node's part in one cluster: everything that exists between joining and leaving it. The embedded
// Member is the state that all parts of the daemon share.
//
// Some parts need each other. A part that is created after one of its users is wrapped in a struct with one field. The
// earlier part gets that struct's address, and so reaches the later part once it exists. test/arch checks the order.
type member struct {
	*base.Member

	a   *Agent
	opt *Options
	id  *identity.Identity

	// Infrastructure for the parts.
	mail       *mailbox
	fsm        *base.Machine
	raft       struct{ *consensus.Node }
	links      struct{ *peer.Peer }
	tombstones *executor.Tombstones
	life       *boot.Life
	timings    *base.Timings
	migrations *migration.Migrations
	mirrors    *mirrors.Mirrors
	addresses  *base.Addresses

	// Parts that deal with the other nodes.
	heartbeats   *heartbeat.Heartbeats
	rings        struct{ *heartbeat.Rings }
	voters       *voters.Voters
	admission    *join.Admission
	introduction *boot.Introduction
	recovery     *recovery.Recovery
	keys         *keys.Keys

	// Parts that decide which node may hold what.
	lead      atomic.Pointer[leadership]
	decisions *decisions.Decisions
	grants    *grants.Granter
	requests  *grants.Requests
	watchdog  *arming.Watchdog
	fencing   *fencing.Fencing
	volume    struct{ *repodisk.Volume }

	// Parts that manage what runs here.
	groups      struct{ *groups.Groups }
	worker      *resources.Worker
	disks       *disks.Disks
	adoption    *adoption.Adoption
	readiness   struct{ *readiness.Readiness }
	evidence    *evidence.Evidence
	conditions  *conditions.Conditions
	routes      *routes.Routes
	ports       *probeport.Keeper
	standbys    *standby.Standbys
	scripts     *events.Scripts
	prober      *prober.Prober
	nics        *interfaces.NICs
	networks    *interfaces.Networks
	loss        *quality.Watch
	connections *connections.Connections
	space       *diskspace.Keeper
	load        *load.Load
	lastKnown   *breakglass.Keeper

	// Parts that serve users.
	front       *apiserver.Server
	operations  *operate.Operations
	orders      *orders.Orders
	definitions *define.Definitions
	cspoc       *cspoc.Operations
	reloads     *reload.Reloads
	inspection  *inspect.Inspection
	shown       *status.Board
	recorder    *record.Recorder
	features    *feature.Set
	locks       *locks.Locks
	drill       struct{ *testtool.Drill }
	tellSystem  func(text string) // writes to the system's own error log

	progress progress
	stop     context.CancelCauseFunc
	loopDone chan struct{}
	loop     loopState // loop goroutine only
}

func newMember(a *Agent, id *identity.Identity, again bool) (*member, error) {
	m := &member{a: a, opt: &a.opt, id: id, mail: newMailbox(), loopDone: make(chan struct{})}
	m.fsm = base.NewMachine(m.viewChanged, func(why string) { m.a.fail(errors.New(why)) })
	m.openBase(id.Node, a.log.With("node", id.Node))
	lifeLost := boot.CheckLife(m.opt.Node.StateDir) != nil
	var err error
	if m.life, err = boot.OpenLife(m.opt.Node.StateDir, m.opt.BootID); err != nil {
		return nil, damage(err)
	}
	m.addresses = base.NewAddresses(m.Member, m.opt.Node, voter.Ports(m.opt.Node))
	if err = m.openParts(again); err != nil {
		return nil, err
	}
	if err := m.openLinks(); err != nil {
		return nil, err
	}
	if err = m.recovery.AskMemories(); err == nil {
		err = damage(m.openLog(again))
	}
	if err != nil {
		m.links.Close()
		return nil, err
	}
	if err := m.recovery.Begin(m.raft.Node); err != nil {
		_ = m.raft.Close()
		m.links.Close()
		return nil, damage(err)
	}
	m.timings.Follow(m.View(), m.Name())
	if m.opt.salvaging != nil {
		m.openSalvage(lifeLost)
		return m, nil
	}
	salvage.Serve(m.Member)
	m.Open(m.raft.Node, m.links.Peer)
	return m, nil
}

// openParts creates all parts. None of them runs or answers calls yet.
func (m *member) openParts(again bool) (err error) {
	m.tellSystem = errorLogTeller(m.Member, m.opt.SystemLog)
	m.openGrants()
	m.openWatchdog()
	m.openProber()
	m.openNICs()
	m.openVolume()
	m.openFencing()
	if err = m.openRecovery(); err != nil {
		return damage(err)
	}
	m.openVoters()
	m.openLoss()
	m.openAdmission()
	if m.tombstones, err = executor.OpenTombstones(filepath.Join(m.opt.Node.StateDir, "tombstones")); err != nil {
		return damage(err)
	}
	if err = m.openScripts(); err != nil {
		return err
	}
	m.openConnections()
	if m.standbys, err = newStandbys(m); err != nil {
		return err
	}
	m.openDisks()
	m.openRoutes()
	m.openWorker()
	m.openGroups()
	m.openReadiness()
	m.openEvidence(again)
	m.openConditions()
	m.adoption = newAdoption(m)
	m.load = load.New(m.Member, m.opt.Runner.Run)
	m.openKeys()
	m.openHeartbeats()
	m.openIntroduction()
	m.openDecisions()
	m.lastKnown = breakglass.NewKeeper(m.Member, m.opt.Node.StateDir, func() (uint64, uint64, error) { return m.raft.LastEntry() })

	if err = m.openBoard(); err != nil {
		return err
	}
	m.openLocks()
	m.openDefinitions()
	m.openCSPOC()
	m.reloads = reload.New(m.Member, &m.groups, m.opt.Runner)
	m.openInspection()
	m.openRecorder()
	m.openMigrations()
	m.mirrors = mirrors.New(m.Member, m.opt.Executors)
	m.openFeatures()
	m.openOperations()
	m.openDrill()
	m.openSpace()
	return nil
}

// openBase creates the state that the parts of the daemon share. Nothing is sent or answered yet.
func (m *member) openBase(name string, log *slog.Logger) {
	m.timings = base.NewTimings(m.opt.Node.StateDir, log)
	m.progress.clock = m.opt.Clock
	m.opt.Runner.SetNode(name)
	var mu sync.Mutex
	det := detector.New(detector.ParamsFor(m.timings.Params()), m.opt.Clock.Now())
	m.Member = base.New(base.Config{Name: name, Logger: log, Clock: m.opt.Clock, Wall: m.opt.Wall, Machine: m.fsm, Params: m.timings.Params, BootKey: func() string { return m.life.Key() },
		Detector:   func(f func(*detector.Detector)) { mu.Lock(); defer mu.Unlock(); f(det) },
		RoundTrip:  func(node string) time.Duration { return m.links.RoundTrip(node) },
		ByDatagram: func(node string) bool { return m.links.ByDatagram(node) },
		OnLoop:     m.mail.post, Detour: func(ctx context.Context, c *state.Command) (state.Result, bool, error) {
			return m.volume.Detour(ctx, c)
		}})
}

func (m *member) openLinks() error {
	cfg := peer.Config{Identity: m.id, ListenAddrs: m.addresses.Listen(), Members: m.addresses.Of, Floor: m.keys.CertFloor, Client: m.keys.GoodClient, Logger: m.Log(),
		OnHeard: func(node string) { m.Heard(node, detector.PathPeer) }, Join: m.serveNewcomer, Image: m.features.ServeImage,
		Epoch: m.recovery.Epoch(), OnNewerEpoch: m.recovery.HeardNewerEpoch, Limits: m.timings.Limits,
		Source: m.ownSource, Ways: ways{m.prober, m.rings.Rings},
		MoveAfter: m.Params().Silence / 5} // so that a lost network is not mistaken for a lost node
	if n := m.opt.Network; n != nil {
		cfg.Dial, cfg.Listen = n.Dial, n.Listen
	}
	var err error
	m.links.Peer, err = peer.New(cfg)
	if err != nil {
		return err
	}
	m.links.Handle("remember", m.recovery.ServeRemember)
	m.links.HandleInline(heartbeat.Ping, func(context.Context, string, []byte) ([]byte, error) { return nil, nil })
	return nil
}

// methodLog carries a message of the log across a link that loses packets.
const methodLog = "log-message"

func (m *member) openLog(again bool) error {
	cfg := consensus.Config{
		ID: m.id.RaftID, ClusterID: m.id.ClusterUUID, Dir: filepath.Join(m.opt.Node.StateDir, "raft"), MachineID: machineID(), Existing: again,
		Bookmark: filepath.Join(m.opt.Node.RunDir, "applied.json"), BootID: m.opt.BootID,
		Dial: func(ctx context.Context, server string) (net.Conn, error) {
			if err := m.recovery.MayTalk(base.NodeOf(server)); err != nil {
				return nil, err
			}
			return m.links.Dial(ctx, base.NodeOf(server), peer.ProtoRaft)
		},
		Detour: func(server string) consensus.Call {
			node := base.NodeOf(server)
			if !m.links.ByDatagram(node) || m.recovery.MayTalk(node) != nil {
				return nil
			}
			return func(ctx context.Context, message []byte) ([]byte, error) {
				return m.links.Call(ctx, node, methodLog, message)
			}
		},
		Listener: m.recovery.Listener(m.links.Listener(peer.ProtoRaft)), Ask: m.voters.AskConfirm, Costly: base.IsRepository, Params: m.Params(), FSM: m.fsm, Clock: m.opt.Clock, Logger: m.Log(),
		Ahead: m.recovery.Ahead, Restored: m.recovery.Restored, Continues: m.recovery.Continues, OnParted: m.recovery.Parted,
		EraClock: m.Wall,
		Exit:     m.opt.Exit, Witness: m.opt.Node.Witness, IsWitness: m.IsWitness, Hosts: m.volume.Hosts, HoldsBack: m.loss.HoldsBack,
		Limits: m.timings.Limits, RoundTrip: func(server string) time.Duration { return m.RoundTrip(base.NodeOf(server)) },
	}
	if m.opt.salvaging != nil {
		m.isolateLog(&cfg)
	}
	if m.opt.TuneLog != nil {
		m.opt.TuneLog(&cfg)
	}
	var err error
	if m.raft.Node, err = consensus.Open(cfg); err != nil || m.opt.salvaging != nil {
		return err
	}
	m.Serve(methodLog, false, func(ctx context.Context, from string, message []byte) ([]byte, error) {
		if err := m.recovery.MayTalk(from); err != nil {
			return nil, err
		}
		return m.raft.Receive(ctx, message)
	})
	return nil
}

func (m *member) start(ctx context.Context) {
	ctx, m.stop = context.WithCancelCause(ctx)
	m.opt.Metrics.SetSource(m.sample)
	context.AfterFunc(ctx, func() { m.Member.Stop(context.Cause(ctx)) })
	m.progress.passed(m.Now()) // requests are carried before the loop's first pass
	m.beginNode(ctx)
	if m.opt.Node.Witness {
		m.startPulse()
		m.Go(m.volume.Hearsay.Follow)
		m.Go(m.space.Keep)
	} else {
		m.startServing(ctx)
	}
	if m.opt.salvaging == nil {
		m.Go(func(context.Context) { snapshotChanges(ctx, m) })
	}
	m.Go(m.inspection.KeepVerifying)
	m.Go(m.inspection.ShareAudit)
	m.Go(m.recorder.Run)
	m.Go(m.prober.Keep)
	m.Go(func(ctx context.Context) { quality.WatchPaths(ctx, m.Member, m.prober, m.opt.Node.Port) })
	m.features.Start(m.links.Peer)
	m.locks.Start(ctx)
	go func() {
		defer close(m.loopDone)
		m.runLoop(ctx)
	}()
}

// startServing starts the parts that lead the cluster and run groups, which a witness does not need.
func (m *member) startServing(ctx context.Context) {
	m.opt.Replicas.Open(m.standbys)
	if m.opt.salvaging == nil {
		m.watchdog.Start()
		m.volume.Start(ctx)
		m.Go(m.space.Keep)
	} else {
		m.startSalvage()
	}
	m.Go(m.watchLeadership)
	m.nics.Start()
	m.Go(m.loss.Keep)
	m.connections.Start()
	m.load.Start()
	m.Go(m.cspoc.KeepCollections)
	m.groups.Start()
	m.Go(m.routes.Watch)
	m.Go(m.worker.WatchNames)
	m.Go(m.worker.WatchData)
	m.disks.Start()
	m.readiness.Start()
	m.evidence.Start()
	m.adoption.Start()
	m.scripts.Start()
	m.fencing.Start()
}

// close shuts the member down without stopping any group. The groups keep running, guarded by the deadman.
func (m *member) close() {
	m.cspoc.Close(errors.New("the daemon stops"))
	if m.stop != nil {
		m.volume.Close()
		m.voters.HandOver()
		m.stop(errors.New("the daemon stops"))
		<-m.loopDone
	}
	m.rings.Close()
	if m.front != nil {
		m.front.Close()
	}
	if m.raft.Node != nil {
		m.raft.Close()
	}
	m.links.Close()
	m.locks.End()
	m.Member.Close(errors.New("the daemon stops"))
	m.opt.Replicas.Close()
	m.scripts.Close()
}

func (m *member) viewChanged() {
	m.Changed()
	m.mail.wake()
	m.locks.LookForNews(m.View())
}
