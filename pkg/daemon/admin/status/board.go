// Package status provides this node's output for others: the cluster's status, the metrics and the history. It reads
// only the log's state and the values that the loop has published, and never queries anything else, so it answers even
// when nothing else does.
package status

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Local is the state that the loop publishes for the status. It holds values, and is replaced as a whole.
type Local struct {
	Contact  time.Time // when this node last knew its view to be current; zero if never
	CutOff   bool      // the newest grant came through the repository volume
	Armed    bool
	Class    string
	Backend  string
	LeaseAt  time.Time // of the request behind the newest grant
	Apps     map[string]App
	Warnings []string
	Wrong    []Wrong // this node's faulty resources
	// LostNetworks is also known while the log is out of date.
	LostNetworks []string

	LeaderMissed lease.Instant // when this node last began to miss a leader

	Timings lease.Params // the deadman's current timings
	// Repeated are entries of Cluster.Warnings that repeat a concern.
	Repeated []string
}

// An App is an application as its monitors on this node see it.
type App struct {
	Group, State, Reason string
	Restarts             int
	FailedAt             time.Time // when the first question of its newest failure was asked; zero if unknown
	WellAt               time.Time // when that failure ended by itself, before it counted
}

// Wrong is a faulty resource of this node.
type Wrong struct {
	Resource executor.Resource
	Gone     bool   // it is not there at all
	State    string // as the status shows it
	Why      string
}

// Log is the replicated log.
type Log interface {
	Leader() (server string, term uint64)
	Stats() consensus.Stats
	Stalls() consensus.StallReport
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	ClusterUUID, ClusterName string
	Instance                 string // identifies this run of the daemon
	Version                  string // of the product
	OnAIX                    bool
	LogDir                   string

	Metrics  EventCounter // may be nil
	Log      Log
	Links    Links
	Keys     Keys
	Rings    Rings
	Watchdog Watchdog
	Volume   Volume
	Spares   Spares
	Recovery Recovery // may be nil
}

// Recovery looks at the other members while there is no leader.
type Recovery interface {
	Standstill() *api.Standstill
}

// An EventCounter is notified once of each event in the history.
type EventCounter interface{ Event(name string) }

// Links knows which connections were refused.
type Links interface {
	// Refused counts the connections that this node has refused.
	Refused() peer.Refused
	// RefusedBy lists the nodes that refuse this one.
	RefusedBy() []string
}

// Keys describes the cluster's certificate authority.
type Keys interface {
	Authority(*state.State) api.Authority
}

// Rings runs gossip.
type Rings interface {
	// Gossip returns nil while gossip does not run.
	Gossip() *gossip.Gossip
}

// Watchdog is the daemon's side of the deadman.
type Watchdog interface {
	// Seen returns what the deadman reported last; ok is false if it is not connected.
	Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool)
}

// Volume is the repository volume in use.
type Volume interface {
	// Status describes the volume. have says that the cluster has a majority.
	Status(view *state.State, have bool) *api.Repository
	// Alive reports whether the repository voter answers.
	Alive(server string) bool
	// Readable reports whether this node has found nothing wrong with the device of a volume.
	Readable(uuid string) bool
	// Sees reports whether a silent node still writes to the volume.
	Sees(*state.Node) bool
}

// Spares describes the spare repository volumes.
type Spares interface {
	Status(*cluster.Definition) []api.Backup
}

// published holds the values that decide whether the status has changed enough to wake its waiters.
type published struct {
	index  uint64
	leader string
	term   uint64
	loose  uint64 // version of the state that only this node knows
	stale  bool
	stalls string
}

// A Board provides one node's status.
type Board struct {
	*member.Member
	needs   Needs
	history *historyLog
	gaps    gapCache
	missing missingReports

	version atomic.Uint64
	changed member.Signal // fires on a new version
	local   atomic.Pointer[Local]
	here    atomic.Pointer[map[string]string] // this node's own view of its groups' states

	last     published // loop goroutine only
	counted  uint64    // the newest event that the loop has seen
	survived survived  // loop goroutine only
	risk     riskTold  // loop goroutine only; for the leader's term riskTerm
	riskTerm *member.Term
}

// New opens the history.
func New(own *member.Member, needs Needs) (*Board, error) {
	m := &Board{Member: own, needs: needs}
	m.local.Store(&Local{})
	var err error
	if m.history, err = openHistory(needs.LogDir, own.Name()); err != nil {
		return nil, err
	}
	m.counted = m.history.last
	return m, nil
}

// WriteHistory counts the view's new events, and writes them to the log files in another goroutine. While the disk
// stalls they wait in the state. Until the daemon has caught up, a shorter history only means that the log is being
// replayed. Call it only from the loop goroutine.
func (bd *Board) WriteHistory(view *state.State, caughtUp bool) {
	if view.LastEvent() == bd.counted || view.LastEvent() < bd.counted && !caughtUp {
		return
	}
	if view.LastEvent() < bd.counted { // another cluster's history
		bd.counted = 0
	}
	if bd.needs.Metrics != nil {
		for _, e := range view.Events(bd.counted + 1) {
			bd.needs.Metrics.Event(e.Name)
		}
	}
	bd.counted = view.LastEvent()
	bd.Save("history", func() {
		if err := bd.history.write(view); err != nil {
			bd.Log().Warn("the history cannot be written", "error", err)
		}
	})
}

// Publish exposes the state that only the loop knows. loose is its version, and stale means that no leader has been
// heard for too long. Call it only from the loop goroutine.
func (bd *Board) Publish(view *state.State, own *Local, loose uint64, stale bool) {
	bd.local.Store(own)
	leader, term := bd.needs.Log.Leader()
	p := published{index: view.Index, leader: leader, term: term, loose: loose, stale: stale, stalls: bd.stallKey()}
	if p != bd.last {
		bd.last = p
		bd.version.Add(1)
		bd.changed.Fire()
	}
}

// SeeGroups records the local states of this node's groups, and reports whether they have changed. Call it only from
// the loop goroutine.
func (bd *Board) SeeGroups(now map[string]string) bool {
	if old := bd.here.Load(); old != nil && maps.Equal(*old, now) {
		return false
	}
	bd.here.Store(&now)
	return true
}

// Local returns the state that the loop published last.
func (bd *Board) Local() *Local { return bd.local.Load() }

// Version returns a number that grows with each change of the status.
func (bd *Board) Version() uint64 { return bd.version.Load() }

// Changes returns a channel that is closed at the next change of the version. Get it before reading the version.
func (bd *Board) Changes() <-chan struct{} { return bd.changed.Wait() }

func (bd *Board) silence(node string, now lease.Instant) (silent time.Duration, ok bool) {
	bd.Detector(func(d *detector.Detector) { silent, ok = d.Silent(node, now) })
	return silent, ok
}
