// Package fencing switches silent nodes off, or takes their disks from them, while this node leads; and it registers
// this node with its own disks.
package fencing

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/fence"
	"github.com/holdfast-ha/holdfast/pkg/leader"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/metrics"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Fencing is this node's part in fencing.
type Fencing struct {
	*member.Member
	needs      Needs
	looks      precedence
	registered registrationState
	poweredOn  map[string][]time.Time // by node: when this daemon switched it on; of the loop alone
}

// Fencer switches nodes off; *fence.Fencer is one.
type Fencer interface {
	Off(ctx context.Context, d *cluster.FenceDevice, node string, still func() error) (proof string, err error)
}

// Needs are what fencing needs of the rest of the daemon.
type Needs struct {
	Fencer  Fencer
	Runner  *executor.Runner
	Metrics *metrics.Metrics

	Watchdog Watchdog
	Groups   Groups
}

// Watchdog knows this node's lease. Its methods are called only from the loop.
type Watchdog interface {
	// Lease returns the newest grant, when it was requested, and how long after that the lease ends.
	Lease() (g *lease.Grant, requested lease.Instant, soft time.Duration)
	// AskForGrant sends a lease request out of turn.
	AskForGrant()
}

// Groups knows what runs on this node. Its method is called only from the loop.
type Groups interface {
	// NothingRuns reports whether every group was seen stopped here, and whether that is known.
	NothingRuns(view *state.State) (idle, known bool)
}

// A Lead is the fencing of one term. The term's Mu is held over attempts and newBoots as over the grants and the
// leader's duties: all of them are decided together (attack A9).
type Lead struct {
	*member.Term
	duties   *leader.Duties
	attempts map[string]*attempt            // under way, by node, and by attemptKey those at its disks
	newBoots map[string]*newBoot            // newest hello of a boot that the log did not know then, by node
	switched map[lease.Subject]*switchedOff // who is to be switched on again

	// Of the loop alone:
	checks      leader.Checks
	unconfirmed unconfirmed
}

// New makes this node's part in fencing.
func New(own *member.Member, needs Needs) *Fencing {
	m := &Fencing{Member: own, needs: needs, poweredOn: map[string][]time.Time{}}
	member.Serve(own, rpcFenceCheck, func(ctx context.Context, _ string, q fenceQuestion) (fenceAnswer, error) {
		return m.lookAtFence(ctx, q), nil
	})
	member.Serve(own, rpcFenceFit, func(ctx context.Context, _ string, q fitQuestion) ([]fence.Fault, error) {
		return newFaults(ctx, needs.Fencer, m.Name(), q), nil
	})
	return m
}

// Start begins to watch the fence devices for faults.
func (fe *Fencing) Start() { fe.Go(fe.watchFaults) }

// NewLead is the fencing of a term that begins. The duties are under the term's Mu.
func NewLead(t *member.Term, duties *leader.Duties) *Lead {
	return &Lead{Term: t, duties: duties, attempts: map[string]*attempt{}, newBoots: map[string]*newBoot{}, unconfirmed: unconfirmed{},
		switched: map[lease.Subject]*switchedOff{}}
}

// Trouble says why this node is not registered with its disks; empty: nothing failed. Called by the loop.
func (fe *Fencing) Trouble() string { return fe.registered.why }

// Look is the context of a look at fence devices: it is over at once when a node has to be fenced. Call end after the
// look.
func (fe *Fencing) Look(ctx context.Context) (look context.Context, end func()) {
	return fe.looks.begin(ctx)
}
