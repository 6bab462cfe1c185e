// Package member is this node's place in a cluster: what every part of the daemon may use of the log, of the other nodes and
// of the loop, and nothing else. A part of the daemon is a package of its own below pkg/agent, made with a *Member and
// with small interfaces for what it needs of other parts.
package member

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/peer"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Links are the connections to the other nodes; *peer.Peer is one.
type Links interface {
	Call(ctx context.Context, node, method string, body []byte) ([]byte, error)
	Handle(method string, h peer.Handler)
	HandleInline(method string, h peer.Handler)
}

// Log is the replicated log; *consensus.Node is one.
type Log interface {
	Propose(ctx context.Context, data []byte) (consensus.Result, error)
	Leader() (server string, term uint64)
	LastContact() (ago time.Duration, ok bool)
	Configuration() []consensus.Server
}

// Config is what a member is made of.
type Config struct {
	Name    string
	Logger  *slog.Logger
	Clock   lease.Clock
	Machine *Machine
	// Params are the timings in effect.
	Params func() lease.Params
	// BootKey names the boot and the life within it that this node is in.
	BootKey func() string
	// Detector runs a function with the detector, which it holds locked.
	Detector func(func(*detector.Detector))
	// OnLoop hands a function to the loop. It must not block.
	OnLoop func(func())
	// Detour, if set, brings a report to the leader when no network does. taken is false while it is not needed.
	Detour func(ctx context.Context, c *state.Command) (r state.Result, taken bool, err error)
}

// A Member is this node in one cluster. Its methods may be called by any goroutine.
type Member struct {
	// Concerns makes known failures visible on all nodes.
	Concerns *Concerns

	*common
	ctx   context.Context
	guard *guard // nil unless Isolate made this member
}

// common is what a member shares with those that Isolate makes from it.
type common struct {
	// Shared holds the facts that several parts read.
	Shared Shared

	core *Member // the member that New made
	cfg  Config
	stop context.CancelCauseFunc
	work sync.WaitGroup
	term atomic.Pointer[Term]
	open atomic.Pointer[opened]

	news  Signal // of the view
	saves saves

	mu       sync.Mutex
	handlers map[string]handler

	factsMu sync.Mutex      // over the rest
	facts   map[string]bool // under way to the leader, by their keys
	notes   []state.Note    // for the history, in their order
	noting  bool            // they are being sent
}

// opened is what a member has once its log is open.
type opened struct {
	log   Log
	links Links
}

// New makes a member that answers no calls and knows no log yet.
func New(cfg Config) *Member {
	m := &Member{common: &common{cfg: cfg, handlers: map[string]handler{}, facts: map[string]bool{}}}
	m.core = m
	m.ctx, m.stop = context.WithCancelCause(context.Background())
	m.Concerns = &Concerns{m: m, lists: map[source]ownList{}}
	m.Serve(methodReport, false, m.serveReport)
	return m
}

// Open begins to answer the calls that were given to Serve: they need the log, which is open now.
func (m *Member) Open(log Log, links Links) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open.Store(&opened{log, links})
	for method, h := range m.handlers {
		h.register(links, method)
	}
}

// Stop ends the context of all that Go has started. It does not wait.
func (m *Member) Stop(why error) { m.stop(why) }

// Close ends what Go has started, and waits for it.
func (m *Member) Close(why error) {
	m.stop(why)
	m.work.Wait()
}

// Name is this node's name.
func (m *Member) Name() string { return m.cfg.Name }

// Log is this node's log of what it does, not the replicated one.
func (m *Member) Log() *slog.Logger { return m.cfg.Logger }

// View is the newest applied state. It never changes.
func (m *Member) View() *state.State { return m.cfg.Machine.View() }

// Now reads the clock by which leases are measured.
func (m *Member) Now() lease.Instant { return m.cfg.Clock.Now() }

// Wall is the wall clock, for the history and for timers of the definition; never for safety.
func (m *Member) Wall() time.Time { return time.Now().UTC() }

// Params are the timings in effect.
func (m *Member) Params() lease.Params { return m.cfg.Params() }

// Context ends with this node's part in the cluster, or when a panic stops an isolated member.
func (m *Member) Context() context.Context { return m.ctx }

// Go runs f beside the loop. The daemon waits for it when it ends; ctx ends before that.
func (m *Member) Go(f func(ctx context.Context)) {
	if m.guard != nil {
		m.goIsolated(f)
		return
	}
	m.work.Go(func() { f(m.ctx) })
}

// OnLoop runs f between two passes of the loop, after what was handed over before. f must not block.
func (m *Member) OnLoop(f func()) { m.cfg.OnLoop(f) }

// Incarnation is the number under which the log knows this boot, 0 while it does not.
func (m *Member) Incarnation(view *state.State) uint64 {
	return IncarnationOf(view, m.Name(), m.cfg.BootKey())
}

// IncarnationOf is the number under which the log knows a node's boot and life, 0 if it does not.
func IncarnationOf(view *state.State, node, bootKey string) uint64 {
	n := view.Node(node)
	if n == nil || BootKey(n.BootID, n.Life) != bootKey {
		return 0
	}
	return n.Incarnation
}

// BootKey names the boot, and the life within it, that this node is in.
func (m *Member) BootKey() string { return m.cfg.BootKey() }

// BootKey names one incarnation of a node as far as the node itself knows: the boot, and the life within it.
func BootKey(bootID, life string) string { return bootID + "/" + life }

// Changed wakes those who wait for the view. Called after each applied entry; it does not block.
func (m *Member) Changed() { m.news.Fire() }

// News is closed at the next change of the view, and when this node becomes the leader. Take it before you look at the view.
func (m *Member) News() <-chan struct{} { return m.news.Wait() }

// Detector runs f with the detector of silent nodes, locked. f must not wait, nor lock anything.
func (m *Member) Detector(f func(d *detector.Detector)) { m.cfg.Detector(f) }

// Await returns when everything up to that index of the log is applied here, so that what this node shows next has the effect
// in it; or when ctx ends.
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

// Leader is the node that leads as far as this one knows, "" if none does. A repository voter leads nobody: it is handing over.
func (m *Member) Leader() string {
	o := m.open.Load()
	if o == nil {
		return ""
	}
	server, _ := o.log.Leader()
	if IsRepository(server) {
		return ""
	}
	return NodeOf(server)
}

// LastContact is how long ago this node's log heard the leader; not ok: never, or it leads itself.
func (m *Member) LastContact() (ago time.Duration, ok bool) {
	o := m.open.Load()
	if o == nil {
		return 0, false
	}
	return o.log.LastContact()
}

// Servers are the log's servers, by its newest configuration.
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

// NodeOf is the node's name in a raft server id, as identity.NewRaftID makes them. A repository voter is called by its server id.
func NodeOf(server string) string {
	if IsRepository(server) {
		return server
	}
	if i := strings.LastIndexByte(server, '-'); i > 0 {
		return server[:i]
	}
	return server
}

// RepositoryPrefix begins the server id of a repository voter; the volume's UUID follows.
const RepositoryPrefix = "repository-"

// RepositoryServer is the server id of the repository voter, "" without a formatted volume.
func RepositoryServer(d *cluster.Definition) string {
	if d == nil || d.Repository() == nil {
		return ""
	}
	return RepositoryPrefix + d.Repository().UUID
}

// IsRepository reports whether a server id, or the name that a connection proves, is a repository voter's.
func IsRepository(server string) bool {
	uuid, ok := strings.CutPrefix(server, RepositoryPrefix)
	return ok && len(uuid) == 36
}
