package groups

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// vgRepairPause is the time from a failed repair to the next.
const vgRepairPause = time.Minute

// A vgRepair repairs one volume group's mirrors beside its watcher, from whose goroutine it is accessed.
type vgRepair struct {
	result chan error // nil unless a repair runs
	err    error      // of the last one
	retry  lease.Instant
}

// begin starts the work, unless it runs already or has just failed.
func (p *vgRepair) begin(now lease.Instant, work func() error) {
	if p.result != nil || now < p.retry {
		return
	}
	result := make(chan error, 1)
	p.result = result
	go func() { result <- work() }()
}

func (p *vgRepair) ended(err error, now lease.Instant) {
	if p.result, p.err = nil, err; err != nil {
		p.retry = now.Add(vgRepairPause)
	}
}

func (p *vgRepair) wait() {
	if p.result != nil {
		<-p.result
	}
}

// repairMirrors writes to the disks. A node that wakes from a hang must not take back those that it has lost.
func (gs *Groups) repairMirrors(ctx context.Context, x executor.MirrorKeeper, r executor.Resource, generation uint64) error {
	if !gs.mayChangeDisks(ctx, r, generation) {
		return nil
	}
	return x.RepairMirrors(executor.WithGeneration(ctx, generation), r)
}

// mayChangeDisks asks the loop whether this node still holds the group under a lease.
func (gs *Groups) mayChangeDisks(ctx context.Context, r executor.Resource, generation uint64) bool {
	allowed := make(chan bool, 1)
	gs.OnLoop(func() {
		i := gs.View().Instance(r.Group, gs.Name())
		allowed <- i.Held && i.State == state.Online && i.Generation == generation && gs.Get(r.Group).Job == "" &&
			!gs.needs.Watchdog.LeaseEnds(gs.Now(), 0) && !gs.needs.Watchdog.CutOff()
	})
	select {
	case ok := <-allowed:
		return ok
	case <-ctx.Done():
		return false
	}
}
