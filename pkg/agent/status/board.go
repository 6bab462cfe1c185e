// Package status is what this node shows others: the cluster's status, the metrics and the history. It reads what the
// log says and what the loop has published, and never asks anybody, so that it answers even when nothing else does.
package status

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/deadman"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/gossip"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/peer"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Local is what the loop publishes of itself for the status: values, replaced as a whole.
type Local struct {
	Contact  time.Time // when this node last knew its view to be the newest; zero: never
	CutOff   bool      // the newest grant came through the repository volume
	Armed    bool
	Class    string
	Backend  string
	LeaseAt  time.Time // of the request behind the newest grant
	Apps     map[string]App
	Warnings []string
	Wrong    []Wrong // what is not as it must be on this node

	Timings lease.Params // those that the deadman has
}

// An App is an application as its monitors on this node see it.
type App struct {
	Group, State, Reason string
	Restarts             int
}

// Wrong is a resource of this node that is not as it must be.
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
	Stalls() consensus.Stalls
}

// Needs is what a status needs of the rest of the daemon.
type Needs struct {
	ClusterUUID, ClusterName string
	Instance                 string // of this daemon: another after each start
	Version                  string // of the product
	LogDir                   string

	Events   EventCounter // may be nil
	Log      Log
	Links    Links
	Keys     Keys
	Rings    Rings
	Watchdog Watchdog
	Volume   Volume
	Spares   Spares
}

// An EventCounter is told once of each event in the history.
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
	// Sees reports whether a silent node still writes to the volume.
	Sees(*state.Node) bool
}

// Spares describes the spare repository volumes.
type Spares interface {
	Status(*cluster.Definition) []api.Backup
}

// published is what decides whether the status has changed enough for those who wait for it.
type published struct {
	index  uint64
	leader string
	term   uint64
	loose  uint64 // version of what this node alone knows
	stale  bool
	stalls string
}

// A Board is what one node shows.
type Board struct {
	*member.Member
	needs   Needs
	history *historyLog
	gaps    gapCache

	recorder recorder

	version atomic.Uint64
	changed member.Signal // a new version
	local   atomic.Pointer[Local]
	here    atomic.Pointer[map[string]string] // the states of groups on this node, as it sees them itself

	last     published // of the loop
	counted  uint64    // the newest event that the loop has seen
	survived survived  // of the loop
	risk     riskTold  // of the leader's loop, in riskTerm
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
	m.serveTimeline()
	return m, nil
}

// WriteHistory counts the view's new events, and has them written to the log files beside the loop. While the disk stalls
// they wait in the state. Called by the loop.
func (bd *Board) WriteHistory(view *state.State) {
	if view.LastEvent() == bd.counted {
		return
	}
	if view.LastEvent() < bd.counted { // another cluster's history
		bd.counted = 0
	}
	if bd.needs.Events != nil {
		for _, e := range view.Events(bd.counted + 1) {
			bd.needs.Events.Event(e.Name)
		}
	}
	bd.counted = view.LastEvent()
	bd.Save("history", func() {
		if err := bd.history.write(view); err != nil {
			bd.Log().Warn("the history cannot be written", "error", err)
		}
	})
}

// Publish shows what the loop alone knows. loose is the version of that, stale says that no leader was heard for too
// long. Called by the loop.
func (bd *Board) Publish(view *state.State, own *Local, loose uint64, stale bool) {
	bd.local.Store(own)
	bd.recorder.start.Do(func() { bd.Go(bd.keepTimeline) })
	leader, term := bd.needs.Log.Leader()
	p := published{index: view.Index, leader: leader, term: term, loose: loose, stale: stale, stalls: bd.stallKey()}
	if p != bd.last {
		bd.last = p
		bd.version.Add(1)
		bd.changed.Fire()
	}
}

// SeeGroups takes how the groups stand on this node itself, and reports whether that has changed. Called by the loop.
func (bd *Board) SeeGroups(now map[string]string) bool {
	if old := bd.here.Load(); old != nil && maps.Equal(*old, now) {
		return false
	}
	bd.here.Store(&now)
	return true
}

// Local is what the loop has published last.
func (bd *Board) Local() *Local { return bd.local.Load() }

// Version grows with each change of the status.
func (bd *Board) Version() uint64 { return bd.version.Load() }

// Changes is closed at the next change of the version. Take it before you look at that.
func (bd *Board) Changes() <-chan struct{} { return bd.changed.Wait() }

func (bd *Board) silence(node string, now lease.Instant) (silent time.Duration, ok bool) {
	bd.Detector(func(d *detector.Detector) { silent, ok = d.Silent(node, now) })
	return silent, ok
}
