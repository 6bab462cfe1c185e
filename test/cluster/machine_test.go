package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/deadmantest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/test/fake"
)

const (
	peerPort   = 6191
	gossipPort = 6192
	voterPort  = 6194
)

// A driftClock is a machine's boot-time clock, with its own origin and rate. It stops while a hypervisor has paused the
// machine.
type driftClock struct {
	base lease.Instant
	rate float64

	mu    sync.Mutex
	zero  time.Time
	stood time.Time // when it stopped; zero while it runs
}

func (c *driftClock) Now() lease.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !c.stood.IsZero() {
		now = c.stood
	}
	return c.base + lease.Instant(float64(now.Sub(c.zero))*c.rate)
}

func (c *driftClock) stand(still bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case still && c.stood.IsZero():
		c.stood = time.Now()
	case !still && !c.stood.IsZero():
		c.zero, c.stood = c.zero.Add(time.Since(c.stood)), time.Time{}
	}
}

// A machine is a host on the LAN with a disk, a watchdog with its deadman, and an agent.
type machine struct {
	r    *rig
	name string
	host *fake.Host
	dir  string
	// witness makes its agent one. The machine has a watchdog and hands like the others, which the agent must not use.
	witness bool
	// otherDisk makes the name of g1's device lead to another file system. otherHost moves the machine away from the host
	// that the fence device asks.
	otherDisk, otherHost atomic.Bool
	mountedOther         atomic.Bool
	byHand               atomic.Bool // somebody has started g1's agent here, and the ledger does not blame the cluster for it

	mu     sync.Mutex
	on     bool
	boots  int
	why    string // why it last went down
	died   time.Time
	clock  *driftClock
	bootID string
	dead   *deadmantest.Deadman
	proc   *process
	frozen chan struct{} // closed by thaw; nil while the machine runs
	old    []*process
	deads  []*deadmantest.Deadman

	stalled          atomic.Pointer[chan struct{}] // closed when the disk with its store answers again
	unreachable      atomic.Bool                   // its next daemon can call out, but listens where no member looks
	assumedDelay     atomic.Int64                  // added to the round trips that its log allows for
	trouble          atomic.Pointer[diskTrouble]   // a fault on its path to the repository volume
	blind            atomic.Bool                   // its agent cannot reach the repository volume
	agentIO, voterIO ioCount                       // on the repository volume
	mute             atomic.Bool                   // its agent reaches the volume, but not the mailboxes
	full             atomic.Bool                   // the disk with its state directory has only the reserve left
	skew             atomic.Int64                  // how far its wall clock is ahead
	automount        string                        // a file system that the next boot mounts automatically
}

// A process is one run of an agent.
type process struct {
	m       *machine
	agent   *daemon.Agent
	metrics *metrics.Metrics // nil unless enabled in the options
	door    replica.Door
	ctx     context.Context
	cancel  context.CancelFunc
	done    chan struct{}
	ended   atomic.Bool
	buried  chan struct{} // closed once its remaining work can have no effect

	// stray makes g1_ip seem to be here until it is stopped, and rival makes another machine answer for it.
	stray, rival atomic.Bool

	announced  atomic.Int32 // how many announcements of g1_ip it has begun
	announcing atomic.Int32 // how many of its hands are announcing something

	mu     sync.Mutex
	conns  []net.Conn // to the deadman
	voters []*voterProc
}

var errEnded = errors.New("the process has ended")

// boot switches the machine on.
func (m *machine) boot() {
	m.r.t.Helper()
	m.release()
	m.mu.Lock()
	if m.on {
		m.mu.Unlock()
		m.r.t.Fatalf("machine %s is on already", m.name)
	}
	m.on, m.frozen = true, nil
	m.boots++
	m.bootID = fmt.Sprintf("%s-boot-%d", m.name, m.boots)
	m.clock = &driftClock{zero: time.Now(), base: lease.Instant(m.r.random(int(time.Hour))) + 1, rate: 1 + float64(m.r.random(800)-400)/1e6}
	dead := deadmantest.Start(deadmantest.Options{Clock: m.clock, Watchdog: m.r.params.Watchdog, Class: m.r.class, Fired: m.why == deadmantest.Fired,
		Kill: func(why string) { m.end(why) }})
	m.dead = dead
	m.mu.Unlock()
	m.host.PowerOn()
	m.r.ledger.say("%s boots", m.name)
	if m.automount != "" {
		m.activate(m.automount)
	}
	m.startAgent()
}

// startAgent starts an agent on the machine, as the service manager does.
func (m *machine) startAgent() {
	m.release()
	promised, err := executor.OpenTombstones(filepath.Join(m.dir, "state/tombstones"))
	if err != nil {
		m.r.t.Errorf("the tombstones of %s: %v", m.name, err)
		return
	}
	m.r.ledger.unpromised(m.name, promised.Highest())
	p := &process{m: m, done: make(chan struct{}), buried: make(chan struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if m.r.options.metrics {
		p.metrics = metrics.New("test")
	}
	a, err := daemon.New(m.r.router.connect(m, p.options()))
	if err != nil {
		m.r.t.Errorf("start the agent of %s: %v", m.name, err)
		p.cancel()
		close(p.buried)
		return
	}
	p.agent = a
	m.mu.Lock()
	m.proc = p
	m.mu.Unlock()
	go func() {
		err := a.Run(p.ctx)
		close(p.done)
		if err != nil && !p.ended.Load() {
			m.r.ledger.say("the agent of %s ends: %v", m.name, err)
			m.r.exits.Add(1)
			p.end()
		}
	}()
}

func (p *process) options() daemon.Options {
	m := p.m
	log := m.r.log.With("on", m.name)
	dir := func(name string) string { return filepath.Join(m.dir, name) }
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: dir("state/runner"), Node: m.name, BootID: m.bootID, CgroupRoot: "none",
		Logger: log})
	if err != nil {
		m.r.t.Errorf("make the runner of %s: %v", m.name, err)
	}
	return daemon.Options{
		Node: &config.Node{Name: m.name, StateDir: dir("state"), RunDir: dir("run"), LogDir: dir("log"), Port: peerPort,
			GossipPort: gossipPort, VoterPort: voterPort, Deadman: config.Deadman{Backend: config.BackendLab}, Witness: m.witness},
		Version: "test", Logger: log, Clock: m.clock, BootID: m.bootID, ConnectDeadman: p.connectDeadman, Executors: p.hands(),
		Replicas: &p.door, Runner: runner, Network: &peer.Config{Dial: p.dial, Listen: p.listen},
		Gossip:     gossip.Config{Dial: p.dial, Listen: p.listen, ListenPacket: p.listenPacket},
		Fencer:     &fencer{p: p},
		Disks:      readiness.Disks{Number: m.uuidOn, FileSystemOn: m.uuidOn},
		Wall:       func() time.Time { return time.Now().Add(time.Duration(m.skew.Load())) },
		DiskFull:   m.full.Load,
		Metrics:    p.metrics,
		Root:       fstest.MapFS{},
		Features:   m.r.features(m.name),
		StartVoter: p.startVoter, FormatVolume: m.r.formatVolume, OpenVolume: p.openVolume,
		ListenLocal: func() (net.Listener, error) { return p.listen(":1") },
		Inspect: func(_ context.Context, o collect.Options) *verify.Facts {
			f := &verify.Facts{Node: o.Node, Time: time.Now()} // these machines have no real system to inspect
			if m.r.facts != nil {
				m.r.facts(f)
			}
			return f
		},
		WatchLinks: func(context.Context) (<-chan linux.LinkEvent, error) { return make(chan linux.LinkEvent), nil },
		TuneLog: func(c *consensus.Config) {
			c.BeforeStoreCall = p.awaitStore
			measured := c.RoundTrip
			c.RoundTrip = func(server string) time.Duration { return measured(server) + time.Duration(m.assumedDelay.Load()) }
			if m.r.options.forgetful {
				c.Bookmark = ""
			}
			if m.r.options.snapshots {
				c.SnapshotThreshold, c.SnapshotInterval = 4, 500*time.Millisecond
			}
		},
		Exit: func(reason string) {
			m.r.ledger.say("the agent of %s exits: %s", m.name, reason)
			m.r.exits.Add(1)
			p.end()
		},
	}
}

// stallStore blocks every call to the machine's log store, including reads, until resume is called. An agent cannot
// open its store meanwhile, so resume before starting one. Other files in the state directory are not affected.
func (m *machine) stallStore() (resume func()) {
	gate := make(chan struct{})
	m.stalled.Store(&gate)
	m.r.ledger.say("fault: the store of %s stalls", m.name)
	return sync.OnceFunc(func() {
		m.stalled.CompareAndSwap(&gate, nil)
		close(gate)
		m.r.ledger.say("the store of %s answers again", m.name)
	})
}

// awaitStore waits until a stall is over. If the process has died meanwhile, its writes must not reach a successor.
func (p *process) awaitStore() {
	gate := p.m.stalled.Load()
	if gate == nil {
		return
	}
	select {
	case <-*gate:
	case <-p.buried:
	}
	if p.ended.Load() {
		<-p.buried
	}
}

func (p *process) listen(address string) (net.Listener, error) {
	if p.ended.Load() {
		return nil, errEnded
	}
	if p.m.unreachable.Load() && strings.HasSuffix(address, fmt.Sprint(":", peerPort)) {
		address = ":2"
	}
	return p.m.host.Listen(address)
}

func (p *process) listenPacket(address string) (net.PacketConn, error) {
	if p.ended.Load() {
		return nil, errEnded
	}
	return p.m.host.ListenPacket(address)
}

func (p *process) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	c, err := p.m.host.Dial(ctx, address)
	if err == nil && p.ended.Load() {
		c.Close()
		return nil, errEnded
	}
	return c, err
}

func (p *process) connectDeadman(ctx context.Context, s deadman.Settings) (daemon.Deadman, error) {
	p.m.mu.Lock()
	d := p.m.dead
	p.m.mu.Unlock()
	if p.m.witness {
		p.m.r.t.Errorf("witness %s connects to a deadman", p.m.name)
	}
	if p.ended.Load() || d == nil {
		return nil, errEnded
	}
	if naive := p.m.r.naive; naive != nil {
		if n := naive(p); n != nil {
			return n, nil
		}
	}
	c, err := d.Dial()
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	p.conns = append(p.conns, c)
	p.mu.Unlock()
	client, err := deadman.Attach(ctx, c, s)
	if err != nil {
		return nil, err
	}
	if wrap := p.m.r.wrapDeadman; wrap != nil {
		return wrap(p.m.name, client), nil
	}
	return client, nil
}

// end kills the process as SIGKILL would: nothing that it does afterwards has any effect. It returns at once.
func (p *process) end() {
	if p.ended.Swap(true) {
		return
	}
	p.m.mu.Lock()
	if p.m.proc == p {
		p.m.proc = nil
	}
	p.m.old = append(p.m.old, p)
	on := p.m.on
	p.m.mu.Unlock()
	if on {
		p.m.host.CloseAll() // before the process notices, so that it cannot send any last messages
	}
	p.mu.Lock()
	for _, c := range p.conns {
		c.Close()
	}
	voters := p.voters
	p.mu.Unlock()
	for _, v := range voters {
		v.kill()
	}
	p.cancel()
}

// end switches off the machine and everything on it. It is safe for concurrent use.
func (m *machine) end(why string) {
	m.mu.Lock()
	if !m.on {
		m.mu.Unlock()
		return
	}
	m.on, m.why, m.died = false, why, time.Now()
	p := m.proc
	m.deads = append(m.deads, m.dead)
	m.dead = nil
	if p != nil {
		p.ended.Store(true) // before the resources are dropped, so that no hand acts afterwards
	}
	m.r.ledger.gone(m.name, why)
	if err := m.r.world.Crash(m.name); err != nil {
		m.r.t.Error(err)
	}
	m.mu.Unlock()
	m.host.PowerOff()
	m.thaw()
	if p != nil {
		p.ended.Store(false)
		p.end()
	}
}

// crash simulates a power failure.
func (m *machine) crash() {
	m.end("power failure")
	m.release()
}

// release frees the resources that dead processes still hold. It replaces their store's file with a copy from the time
// of their death, so that the next process finds it unlocked, as after a real exit. Call it only from the test's own
// goroutine.
func (m *machine) release() {
	m.mu.Lock()
	deads, old := m.deads, m.old
	m.deads = nil
	m.mu.Unlock()
	for _, d := range deads {
		d.Close()
	}
	synctest.Wait()
	for _, p := range old {
		select {
		case <-p.done:
			continue
		default:
		}
		if err := replaceByCopy(filepath.Join(m.dir, "state/raft/raft.db")); err != nil {
			m.r.t.Error(err)
		}
		break
	}
	for _, p := range old {
		closeOnce(p.buried)
	}
	m.mu.Lock()
	m.old = nil
	m.r.zombies = append(m.r.zombies, old...)
	m.mu.Unlock()
}

func replaceByCopy(path string) error {
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = os.WriteFile(path+".new", b, 0o600)
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	return err
}

// kill9 kills only the agent.
func (m *machine) kill9() {
	if p := m.process(); p != nil {
		m.r.ledger.say("the agent of %s is killed", m.name)
		p.end()
	}
}

// replaceDeadman kills the deadman. Another one takes over its watchdog after a delay.
func (m *machine) replaceDeadman(after time.Duration) {
	m.mu.Lock()
	d := m.dead
	m.mu.Unlock()
	if d == nil {
		return
	}
	m.r.ledger.say("the deadman of %s is killed", m.name)
	d.Kill9()
	time.Sleep(after)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dead == d {
		m.dead = d.Replace()
	}
}

func (m *machine) process() *process {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.proc
}

func (m *machine) isOn() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.on
}

// agent returns the running agent, or nil if there is none.
func (m *machine) agent() *daemon.Agent {
	if p := m.process(); p != nil {
		return p.agent
	}
	return nil
}

// freeze stops the agent, and the deadman too if requested. The agent sends and receives nothing, and its hands do
// nothing. It resumes its pending work after the thaw.
func (m *machine) freeze(deadmanToo bool) {
	m.mu.Lock()
	if m.on && m.frozen == nil {
		m.frozen = make(chan struct{})
	}
	d := m.dead
	m.mu.Unlock()
	m.r.ledger.say("%s freezes (deadman too: %v)", m.name, deadmanToo)
	m.r.lan.Isolate(m.name)
	if deadmanToo && d != nil {
		d.Stop()
	}
}

// pause simulates a hypervisor pausing a virtual machine: nothing in it runs, and its clocks and its watchdog stop too.
// (The agent's own timers belong to the bubble and keep running, so it finds itself alone, but by its clock no time has
// passed.)
func (m *machine) pause(d time.Duration) {
	m.mu.Lock()
	dead := m.dead
	m.mu.Unlock()
	m.clock.stand(true)
	dead.Pause()
	m.freeze(true)
	if m.r.disk != nil {
		defer m.disturb(&diskTrouble{what: "as far as the machine", hang: make(chan struct{})})()
	}
	time.Sleep(d)
	m.clock.stand(false)
	dead.Resume()
	m.thaw()
}

func (m *machine) thaw() { m.resume(true) }

// resume lets a frozen machine run again, with or without its networks.
func (m *machine) resume(connected bool) {
	m.mu.Lock()
	f, d := m.frozen, m.dead
	m.frozen = nil
	m.mu.Unlock()
	if f == nil {
		return
	}
	close(f)
	if connected {
		m.r.lan.Heal(m.name)
	}
	if d != nil {
		d.Continue()
	}
	m.r.ledger.say("%s thaws", m.name)
}
