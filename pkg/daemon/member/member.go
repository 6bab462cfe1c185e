package member

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// Links are the connections to the other nodes. *peer.Peer implements it.
type Links interface {
	Call(ctx context.Context, node, method string, body []byte) ([]byte, error)
	Handle(method string, h peer.Handler)
	HandleInline(method string, h peer.Handler)
}

// Log is the replicated log. *consensus.Node implements it.
type Log interface {
	Propose(ctx context.Context, data []byte) (consensus.Result, error)
	Leader() (server string, term uint64)
	LastContact() (ago time.Duration, ok bool)
	Configuration() []consensus.Server
}

// Config holds a member's dependencies.
type Config struct {
	Name    string
	Logger  *slog.Logger
	Clock   lease.Clock
	Wall    func() time.Time // if set, it replaces the wall clock
	Machine *Machine
	// Params returns the timings in effect.
	Params func() lease.Params
	// RoundTrip, if set, returns the measured round trip to a slow node, and 0 for others.
	RoundTrip func(node string) time.Duration
	// ByDatagram, if set, is peer.Peer.ByDatagram.
	ByDatagram func(node string) bool
	// BootKey identifies this node's current boot and life.
	BootKey func() string
	// Detector calls a function with the detector locked.
	Detector func(func(*detector.Detector))
	// OnLoop hands a function to the loop. It must not block.
	OnLoop func(func())
	// Detour, if set, carries a report to the leader when no network can. taken is false if the detour is not needed.
	Detour func(ctx context.Context, c *state.Command) (r state.Result, taken bool, err error)
}

// A Member is this node in one cluster. It is safe for concurrent use.
type Member struct {
	// Concerns makes known failures visible on all nodes.
	Concerns *Concerns

	*common
	ctx   context.Context
	guard *guard // nil unless Isolate created this member
}

// common is the state that a member shares with those that Isolate derives from it.
type common struct {
	// Shared holds the facts that several parts read.
	Shared Shared

	core *Member // the member that New created
	cfg  Config
	stop context.CancelCauseFunc
	work sync.WaitGroup
	term atomic.Pointer[Term]
	open atomic.Pointer[opened]

	news  Signal // fires when the view changes
	saves saves

	mu       sync.Mutex
	handlers map[string]handler

	factsMu sync.Mutex      // guards the fields below
	facts   map[string]bool // in flight to the leader, by key
	notes   []state.Note    // for the history, in order
	noting  bool            // the notes are being sent
}

// opened holds the fields that are set once the log is open.
type opened struct {
	log   Log
	links Links
}

// New returns a member that has no log and answers no calls yet.
func New(cfg Config) *Member {
	m := &Member{common: &common{cfg: cfg, handlers: map[string]handler{}, facts: map[string]bool{}}}
	m.core = m
	m.ctx, m.stop = context.WithCancelCause(context.Background())
	m.Concerns = &Concerns{m: m, lists: map[source]ownList{}}
	m.Serve(methodReport, false, m.serveReport)
	m.Serve(methodEcho, true, func(context.Context, string, []byte) ([]byte, error) { return nil, nil })
	serveQuickReports(m)
	return m
}

// Open starts answering the calls registered with Serve, now that the log that they need is open.
func (m *Member) Open(log Log, links Links) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open.Store(&opened{log, links})
	for method, h := range m.handlers {
		h.register(links, method)
	}
}

// Stop cancels the context of the goroutines that Go started. It does not wait.
func (m *Member) Stop(why error) { m.stop(why) }

// Close cancels the goroutines that Go started, and waits for them.
func (m *Member) Close(why error) {
	m.stop(why)
	m.work.Wait()
}

// Name returns this node's name.
func (m *Member) Name() string { return m.cfg.Name }

// Log returns this node's logger, not the replicated log.
func (m *Member) Log() *slog.Logger { return m.cfg.Logger }

// View returns the newest applied state, which is immutable.
func (m *Member) View() *state.State { return m.cfg.Machine.View() }

// Now reads the clock by which leases are measured.
func (m *Member) Now() lease.Instant { return m.cfg.Clock.Now() }

// Wall returns the wall-clock time, for the history and for timers of the definition. Never use it for safety.
func (m *Member) Wall() time.Time {
	if m.cfg.Wall != nil {
		return m.cfg.Wall().UTC()
	}
	return time.Now().UTC()
}

// Params returns the timings in effect.
func (m *Member) Params() lease.Params { return m.cfg.Params() }

// RoundTrip returns the measured round trip to a slow node, and 0 for others.
func (m *Member) RoundTrip(node string) time.Duration {
	if m.cfg.RoundTrip == nil {
		return 0
	}
	return m.cfg.RoundTrip(node)
}

// SlowestRoundTrip returns the longest RoundTrip to any node.
func (m *Member) SlowestRoundTrip() (slowest time.Duration) {
	for node := range m.View().Nodes {
		slowest = max(slowest, m.RoundTrip(node))
	}
	return slowest
}

// StaleAfter returns how long this node may go without a grant before its status counts as stale. Over a slow path
// grants come in bursts.
func (m *Member) StaleAfter() time.Duration {
	return lease.Allow(m.Params().Stale(), 1, m.SlowestRoundTrip().Truncate(time.Second))
}

// Context returns a context that is cancelled when the member closes, or when a panic stops an isolated member.
func (m *Member) Context() context.Context { return m.ctx }

// Go runs f in a new goroutine. On shutdown the daemon cancels ctx and waits for f.
func (m *Member) Go(f func(ctx context.Context)) {
	if m.guard != nil {
		m.goIsolated(f)
		return
	}
	m.work.Go(func() { f(m.ctx) })
}

// OnLoop runs f between two passes of the loop, after the functions posted before it. f must not block.
func (m *Member) OnLoop(f func()) { m.cfg.OnLoop(f) }

// Incarnation returns the number under which the log knows this boot, or 0 if it does not yet.
func (m *Member) Incarnation(view *state.State) uint64 {
	return IncarnationOf(view, m.Name(), m.cfg.BootKey())
}

// IncarnationOf returns the number under which the log knows a node's boot and life, or 0 if it does not.
func IncarnationOf(view *state.State, node, bootKey string) uint64 {
	n := view.Node(node)
	if n == nil || BootKey(n.BootID, n.Life) != bootKey {
		return 0
	}
	return n.Incarnation
}

// BootKey identifies this node's current boot and life.
func (m *Member) BootKey() string { return m.cfg.BootKey() }

// BootKey identifies one incarnation of a node as the node itself knows it: the boot, and the life within it.
func BootKey(bootID, life string) string { return bootID + "/" + life }

// Changed wakes the goroutines that wait for a new view. It is called after each applied entry, and does not block.
func (m *Member) Changed() { m.news.Fire() }

// News returns a channel that is closed at the next change of the view, or when this node becomes the leader. Get it
// before reading the view.
func (m *Member) News() <-chan struct{} { return m.news.Wait() }

// Detector calls f with the failure detector locked. f must not block or take any lock.
func (m *Member) Detector(f func(d *detector.Detector)) { m.cfg.Detector(f) }

// Await waits until the log is applied here up to index, so that this node's next output includes the effect, or until
// ctx is done.
func (m *Member) Await(ctx context.Context, index uint64) {
	for {
		news := m.News()
		if m.View().Index >= index {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-news:
		}
	}
}

// Leader returns the leader as far as this node knows, or "" if there is none. A repository voter or a witness never
// counts as the leader, because it is only handing over.
func (m *Member) Leader() string {
	o := m.open.Load()
	if o == nil {
		return ""
	}
	server, _ := o.log.Leader()
	if IsRepository(server) || m.IsWitness(server) {
		return ""
	}
	return NodeOf(server)
}

// IsWitness reports whether a server of the log belongs to a witness, as far as this node has applied the log.
func (m *Member) IsWitness(server string) bool {
	d := m.View().Definition
	return d != nil && d.IsWitness(NodeOf(server))
}

// LastContact returns how long ago this node's log heard from the leader. ok is false if it never has, or if this node
// is the leader.
func (m *Member) LastContact() (ago time.Duration, ok bool) {
	o := m.open.Load()
	if o == nil {
		return 0, false
	}
	return o.log.LastContact()
}

// Servers returns the servers in the log's newest configuration.
func (m *Member) Servers() []consensus.Server {
	o := m.open.Load()
	if o == nil {
		return nil
	}
	return o.log.Configuration()
}

// Votes reports whether the server is a voter.
func Votes(servers []consensus.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == id && s.Voter })
}

// VotersOf lists the ids of the voters.
func VotersOf(servers []consensus.Server) []string {
	var out []string
	for _, s := range servers {
		if s.Voter {
			out = append(out, s.ID)
		}
	}
	return out
}

// OthersAreMajority reports whether another leader could do without this node's vote.
func OthersAreMajority(m *Member, view *state.State) bool {
	voters, others := VotersOf(m.Servers()), 0
	for _, id := range voters {
		if node := NodeOf(id); IsRepository(id) || node != m.Name() && view.Node(node).Alive() {
			others++
		}
	}
	return 2*others > len(voters)
}

// RepositoryVotes reports whether a repository voter is among the voters.
func (m *Member) RepositoryVotes() bool {
	return slices.ContainsFunc(VotersOf(m.Servers()), IsRepository)
}

// NodeOf returns the node name in a raft server id from identity.NewRaftID. For a repository voter it returns the
// server id.
func NodeOf(server string) string {
	if IsRepository(server) {
		return server
	}
	if i := strings.LastIndexByte(server, '-'); i > 0 {
		return server[:i]
	}
	return server
}

// RepositoryPrefix starts the server id of a repository voter; the volume's UUID follows.
const RepositoryPrefix = "repository-"

// RepositoryServer returns the server id of the repository voter, or "" if there is no formatted volume.
func RepositoryServer(d *cluster.Definition) string {
	if d == nil || d.Repository() == nil {
		return ""
	}
	return RepositoryPrefix + d.Repository().UUID
}

// IsRepository reports whether a server id, or a connection's authenticated name, belongs to a repository voter.
func IsRepository(server string) bool {
	uuid, ok := strings.CutPrefix(server, RepositoryPrefix)
	return ok && len(uuid) == 36
}
