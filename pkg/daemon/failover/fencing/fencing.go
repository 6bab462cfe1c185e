package fencing

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Fencing carries out fencing and disk registration on this node.
type Fencing struct {
	*member.Member

	doubted []string // devices to check out of turn; accessed only from the loop

	needs      Needs
	looks      precedence
	registered registrationState
	poweredOn  map[string][]time.Time         // when this daemon switched each node on; loop goroutine only
	switched   map[lease.Subject]*switchedOff // incarnations to switch on again; loop goroutine only
}

// Fencer switches nodes off. *fenceagent.Fencer implements it.
type Fencer interface {
	Off(ctx context.Context, d *cluster.FenceDevice, node string, still func() error) (proof string, err error)
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Fencer  Fencer
	Runner  *executor.Runner
	Metrics *metrics.Metrics
	Disks   executor.DiskTaker // nil if this system cannot take disks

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

// A Lead holds the fencing state of one term. The term's Mu guards attempts and newBoots as well as the grants and the
// leader's duties, because all of them are decided together (attack A9).
type Lead struct {
	*member.Term
	duties   *leader.Duties
	attempts map[string]*attempt // in progress, by node; disk fencings by attemptKey
	newBoots map[string]*newBoot // by node, the newest hello of a boot then unknown to the log
	asking   sync.Map            // the names of the devices that are being queried after a failed order

	// Accessed only from the loop goroutine:
	checks      leader.Checks
	unconfirmed unconfirmed
}

// New returns the Fencing for this node.
func New(own *member.Member, needs Needs) *Fencing {
	m := &Fencing{Member: own, needs: needs, poweredOn: map[string][]time.Time{}, switched: map[lease.Subject]*switchedOff{}}
	member.Serve(own, rpcFenceCheck, func(ctx context.Context, _ string, q fenceQuestion) (fenceAnswer, error) {
		return m.probeDevice(ctx, q), nil
	})
	member.Serve(own, rpcFenceDoubt, func(_ context.Context, _ string, q fenceQuestion) (bool, error) {
		m.OnLoop(func() { m.doubted = append(m.doubted, q.Device) })
		return true, nil
	})
	member.Serve(own, rpcFenceFit, func(ctx context.Context, _ string, q fitQuestion) ([]fenceagent.Fault, error) {
		return newFaults(ctx, needs.Fencer, m.Name(), q), nil
	})
	member.Serve(own, rpcReadDisks, m.readDisks)
	member.Serve(own, rpcPreemptDisks, m.preemptDisks)
	member.Serve(own, rpcDiskKeys, m.readKeys)
	return m
}

// Start starts watching the fence devices, and the disks that this node would take, for faults.
func (fe *Fencing) Start() {
	fe.Go(fe.watchFaults)
	fe.Go(fe.watchDisks)
}

// NewLead returns the fencing state for a new term. The term's Mu guards duties.
func NewLead(t *member.Term, duties *leader.Duties) *Lead {
	return &Lead{Term: t, duties: duties, attempts: map[string]*attempt{}, newBoots: map[string]*newBoot{}, unconfirmed: unconfirmed{}}
}

// Trouble returns why this node is not registered with its disks, or "" if nothing failed. Call it only from the loop
// goroutine.
func (fe *Fencing) Trouble() string { return fe.registered.why }

// Look returns the context for a check of fence devices. It is cancelled as soon as a node has to be fenced. Call end
// after the check.
func (fe *Fencing) Look(ctx context.Context) (look context.Context, end func()) {
	return fe.looks.begin(ctx)
}
