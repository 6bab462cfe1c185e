package arming

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Deadman is the daemon's interface to its deadman. *deadman.Client implements it.
type Deadman interface {
	Info() deadman.Info
	Requests() <-chan deadman.Request
	Renew()
	Grant(nonce lease.Nonce, leaderBoot string, leaderTime lease.Instant, next time.Duration) error
	Arm(ctx context.Context) error
	Disarm(ctx context.Context) error
	Update(ctx context.Context, s deadman.Settings) error
	HoldsSomething(bool) error
	Reset() error
	Status() deadman.Status
	Done() <-chan struct{}
	Close() error
}

// Watchdog is this node's side of its deadman.
type Watchdog struct {
	*member.Member
	needs   Needs
	guard   *guard
	notes   *notes
	shown   atomic.Pointer[shown]
	timings atomic.Pointer[Timings]
	file    sync.Mutex // guards the settings file

	// Accessed only from the loop goroutine:
	dm        Deadman
	busy      bool          // an arm, disarm or update is in progress
	pacer     lease.Pacer   // tracks the deadman's settings
	retryAt   lease.Instant // earliest time for new settings
	armed     bool          // as the deadman reports
	armedAt   lease.Instant // when this arming began, as far as this agent knows; requests after it count
	arming    string        // the nonce of this arming
	namedAt   lease.Instant // last time that no longer lease was waiting for the repository volume
	raised    bool          // a concern about its lease is raised
	warnings  []string
	renewedAt lease.Instant // when a grant was asked for out of turn
	resetAt   lease.Instant // when the deadman was last asked for a reset

	// The lease, also accessed only from the loop goroutine:
	grant     *lease.Grant  // the newest by (term, applied)
	requested lease.Instant // t_req of the newest grant taken
	inherited lease.Instant // that of an earlier daemon in this arming; 0 if unknown
	listAt    lease.Instant // t_req of the grant whose list is in force
	contact   lease.Instant // when the last grant came
	networked lease.Instant // when the last grant came over a network
	toldDead  uint64        // the incarnation that the leader declared dead
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	StateDir string
	Device   string // the watchdog device, from the node file
	Socket   string // of the deadman; empty if it has none
	BootID   string
	Connect  func(ctx context.Context, s deadman.Settings) (Deadman, error)
	// Mode is ModeOf, except in tests.
	Mode func(view *state.State) lease.Mode
	// FlushLog writes the daemon's log to the disk before a reset. It may be nil.
	FlushLog func()
	// TellSystem writes into the system's error log, if it has one.
	TellSystem func(text string)

	Requests Requests
	Volume   Volume // may be nil
	Groups   Groups
}

// Requests carries the deadman's lease requests to the leader.
type Requests interface {
	// Carry returns when ctx or the deadman ends.
	Carry(ctx context.Context, dm grants.Deadman)
	// Urgent asks the leader to serve the next request at once.
	Urgent()
}

// Volume is this node's use of the repository volume. Its methods are called only from the loop.
type Volume interface {
	// Used returns the volume in use, or nil.
	Used() *cluster.Repository
	// NamedLease returns the lease that this node's heartbeat on that volume shows.
	NamedLease() time.Duration
}

// Groups knows what runs on this node. Its method is called only from the loop.
type Groups interface {
	// AllStopped reports whether every group was seen stopped here.
	AllStopped(view *state.State) bool
}

// ModeOf returns what the deadman does when a lease ends.
func ModeOf(view *state.State) lease.Mode {
	if view.Definition != nil && view.Definition.Settings.DeadmanMode == string(lease.ModeEvent) {
		return lease.ModeEvent
	}
	return lease.ModeReset
}

// shown is the loop's knowledge of its deadman, published for readers.
type shown struct {
	dm       Deadman
	warnings []string
}

// New returns a Watchdog, reading an earlier daemon's notes. It does not connect yet.
func New(own *member.Member, needs Needs) *Watchdog {
	m := &Watchdog{Member: own, needs: needs, notes: openNotes(own, needs.StateDir, needs.BootID)}
	if needs.Socket != "" {
		m.notes.takeLastWord(needs.Socket)
	}
	m.guard = &guard{m: own, device: needs.Device, wake: make(chan struct{}, 1)}
	return m
}

// Start starts maintaining the connection to the deadman.
func (wd *Watchdog) Start() { wd.Go(wd.keep) }

// Close closes the connection. The deadman keeps running without this daemon. Call it only from the loop goroutine.
func (wd *Watchdog) Close() {
	if wd.dm != nil {
		wd.dm.Close()
	}
}

// Deadman returns the connected deadman, or nil if there is none. Call it only from the loop goroutine.
func (wd *Watchdog) Deadman() Deadman { return wd.dm }

// Armed reports whether the deadman is armed. Call it only from the loop goroutine.
func (wd *Watchdog) Armed() bool { return wd.armed }

// Seen returns the deadman's last report and its warnings; ok is false if it is not connected. It is safe for
// concurrent use.
func (wd *Watchdog) Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool) {
	v := wd.shown.Load()
	if v == nil {
		return i, s, nil, false
	}
	if v.dm == nil {
		return i, s, v.warnings, false
	}
	return v.dm.Info(), v.dm.Status(), v.warnings, true
}

// Show fills in the lease information that the node's own plan needs. Call it only from the loop goroutine.
func (wd *Watchdog) Show(v *nodeplan.LocalView) {
	v.Armed, v.Soft, v.Isolated = wd.armed, wd.LeaseEnds(v.Now, 0), wd.CutOff()
	v.ToldDead = wd.toldDead != 0 && wd.toldDead == v.Incarnation
	if wd.armed {
		v.Arming = wd.arming
		if wd.grant != nil && wd.listAt > wd.armedAt {
			v.GrantArming = wd.arming
		}
	}
}
