package arming

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// A guard resets this node if it holds something whose lease has run out and its deadman has not reset it. That can
// happen if the deadman died, together with whatever held its watchdog's descriptor, and its successor knows nothing of
// what runs here, or there is no successor. The cluster does not know that, and gives the groups away once their lease
// has certainly run out.
//
// The guard is in time because the leader waits for A + W + R + p after its last grant, which is after t_req of that
// grant. The guard resets the node p after L_hard, counted from t_req, and L_hard is at most W (lease.Params.Validate).
// It does not replace the deadman: this daemon can hang, and then only the deadman is left. The guard relies on the two
// not failing at once.
//
// It runs in its own goroutine, because the loop may be busy, and it never accesses a disk.
type guard struct {
	m      *member.Member
	device string // the watchdog device
	wake   chan struct{}

	mu      sync.Mutex
	dm      Deadman // the newest deadman, which has said how it resets the node
	holds   bool    // something was started or adopted here, and not everything was seen stopped since
	granted lease.Instant
	hard    time.Duration // L_hard in force; during a change the longer one, which the log's Armed fact covers
	margin  time.Duration
	event   bool // mode e: a human decides
}

// A guarded is a deadman whose guard observes the agent's calls to it.
type guarded struct {
	Deadman
	g *guard
}

// A selfReset can reset the node even if its deadman is gone. *deadman.Client implements it.
type selfReset interface{ ResetNode(device string) error }

func (g *guard) watch(dm Deadman, with deadman.Settings) Deadman {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dm = dm
	g.settle(with)
	return &guarded{Deadman: dm, g: g}
}

// settle puts settings in force. The caller holds the lock.
func (g *guard) settle(s deadman.Settings) {
	g.hard, g.margin, g.event = s.Params.Hard, s.Params.Margin, s.Mode == lease.ModeEvent
}

// Arm arms the deadman. A new deadman knows nothing of what runs here, so it is told at once; otherwise it would disarm
// itself when no grant comes.
func (d *guarded) Arm(ctx context.Context) error {
	err := d.Deadman.Arm(ctx)
	if err == nil && d.g.holding() {
		err = d.Deadman.HoldsSomething(true)
	}
	return err
}

// HoldsSomething is called before the first step of a start, and at an adoption.
func (d *guarded) HoldsSomething(started bool) error {
	err := d.Deadman.HoldsSomething(started)
	if err == nil && started {
		d.g.mu.Lock()
		d.g.holds = true
		d.g.mu.Unlock()
		syncs.Wake(d.g.wake)
	}
	return err
}

// Disarm is called when everything here was seen stopped. That holds whether or not the call reaches the deadman.
func (d *guarded) Disarm(ctx context.Context) error {
	d.g.letGo()
	return d.Deadman.Disarm(ctx)
}

func (d *guarded) Update(ctx context.Context, s deadman.Settings) error {
	d.g.mu.Lock()
	d.g.hard = max(d.g.hard, s.Params.Hard)
	d.g.mu.Unlock()
	err := d.Deadman.Update(ctx, s)
	if err == nil {
		d.g.mu.Lock()
		d.g.settle(s)
		d.g.mu.Unlock()
	}
	return err
}

// tookGrant records that the deadman has accepted a grant for a request made at that time.
func (g *guard) tookGrant(at lease.Instant) {
	g.mu.Lock()
	g.granted = max(g.granted, at)
	g.mu.Unlock()
}

func (g *guard) holding() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.holds
}

func (g *guard) letGo() {
	g.mu.Lock()
	g.holds = false
	g.mu.Unlock()
}

// due returns the deadline for resetting the node, or 0 if there is none.
func (g *guard) due() lease.Instant {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.holds || g.event || g.granted == 0 {
		return 0
	}
	return g.granted.Add(g.hard + g.margin)
}

// run watches until ctx is done. Each grant extends the lease; the deadline is checked again when the old one arrives.
func (g *guard) run(ctx context.Context) {
	for {
		var at <-chan time.Time
		if due := g.due(); due != 0 {
			now := g.m.Now()
			if now >= due {
				g.end(now)
				due = now.Add(resetAgain)
			}
			at = time.After(due.Sub(now))
		}
		select {
		case <-ctx.Done():
			return
		case <-g.wake:
		case <-at:
		}
	}
}

// resetAgain is the pause after a reset that did not happen.
const resetAgain = 500 * time.Millisecond

// end resets the node without touching any disk, because the lease ran out too long ago already.
func (g *guard) end(now lease.Instant) {
	g.mu.Lock()
	dm, since := g.dm, now.Sub(g.granted)
	g.mu.Unlock()
	why := fmt.Sprintf("no grant for %.1f s, groups are still held here, and the deadman has not reset the node", since.Seconds())
	go g.m.Log().Error("this node resets", "reason", why) // the log's writer may hang
	go func() { _ = dm.Reset() }()                        // it may be running, but disarmed
	r, ok := dm.(selfReset)
	if !ok {
		return
	}
	if err := r.ResetNode(g.device); err != nil {
		go g.m.Log().Error("this node could not reset itself", "error", err)
	}
}

// reconcileGuard releases the guard if the deadman is gone; otherwise Disarm does that. Call it only from the loop
// goroutine.
func (wd *Watchdog) reconcileGuard() {
	if wd.dm != nil || !wd.guard.holding() || !wd.needs.Groups.AllStopped(wd.View()) {
		return
	}
	wd.Log().Info("everything here is stopped and the deadman has ended, so this node does not have to reset itself")
	wd.guard.letGo()
}
