package groups

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A router may keep a wrong hardware address for hours, and nothing on this node shows that. So the addresses are
// announced for as long as they are held: at once when there is a reason, and then with pauses that double.

const (
	rpcDoubt = "addresses-doubted"

	firstPause, longestPause, longestCostlyPause = 500 * time.Millisecond, 30 * time.Second, 5 * time.Minute
	announceLimit                                = 5 * time.Second
)

// An announcePlan says when the addresses are announced next. The zero value plans nothing.
type announcePlan struct {
	due   lease.Instant
	pause time.Duration // after that
}

// AnnounceSoon announces the addresses held here with the next grant, and often after that, because the switch or the
// neighbour may itself be just coming back.
func (gs *Groups) AnnounceSoon() {
	if gs.plan.pause != firstPause { // reasons that keep coming must not put it off
		gs.plan = announcePlan{due: gs.Now(), pause: firstPause}
	}
}

// DoubtAddresses tells the holder of a group that the neighbours may have learned its addresses from another machine.
// It is safe for concurrent use.
func (gs *Groups) DoubtAddresses(group string) {
	view := gs.View()
	if view.Definition == nil || view.Group(group) == nil {
		return
	}
	holder, i := view.Group(group).Holder()
	if g := view.Definition.Group(group); g == nil || len(g.ServiceIPs) == 0 || i == nil || holder == gs.Name() {
		return
	}
	gs.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, announceLimit)
		defer cancel()
		_, _ = member.Ask[struct{}](ctx, gs.Member, holder, rpcDoubt, group) // a holder that misses it announces later
	})
}

func (gs *Groups) serveDoubt(context.Context, string, string) (struct{}, error) {
	gs.OnLoop(gs.AnnounceSoon)
	gs.Losses.found.seekConflicts()
	return struct{}{}, nil
}

// An announcing tracks the announcements of a group's addresses, which run until a job on the group starts.
type announcing struct {
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// hush stops the announcements of the group's addresses, and returns a function that waits for them to finish. Every
// job on a group's addresses calls that first. On AIX an announcement configures the address again, so one that
// overlapped a release would undo it, and two nodes would have the address. On Linux the neighbours would hear from
// this node again after they had heard from the next one.
func (g *Group) hush() (wait func()) {
	a := g.announcing
	if a == nil {
		return func() {}
	}
	g.announcing = nil
	a.cancel()
	return a.work.Wait
}

// mayAnnounce waits for a grant that was requested after the announcement became due. The clock alone would not do: it
// may have stood still during a pause of the machine, in which another node took the addresses.
func (gs *Groups) mayAnnounce(now lease.Instant) bool {
	l := gs.Shared.Lease.Load()
	return gs.plan.pause != 0 && l != nil && l.Requested >= gs.plan.due && now.Sub(l.Requested) < l.Soft &&
		!gs.needs.Watchdog.LeaseEnds(now, 0) && !gs.needs.Watchdog.CutOff()
}

// Announce announces the addresses held here to the networks again, if that is due. Each grant wakes the loop, so it
// needs no timer.
func (gs *Groups) Announce(view *state.State, now lease.Instant) {
	if !gs.mayAnnounce(now) || view.Definition == nil {
		return
	}
	longest := longestPause
	if gs.needs.CostlyAnnouncements {
		longest = longestCostlyPause
	}
	routine := gs.plan.pause == longest
	gs.plan = announcePlan{due: now.Add(gs.plan.pause), pause: min(2*gs.plan.pause, longest)}
	for _, name := range view.GroupNames() {
		g := gs.groups[name]
		if g == nil || g.Job != "" || g.Known.Leaving || g.Known.Started == 0 && g.Status == executor.Stopped ||
			view.Instance(name, gs.Name()).State != state.Online || routine && suspended(view, name) {
			continue
		}
		if t, err := gs.needs.Worker.Target(view.Definition, name, 0); err == nil {
			gs.announceGroup(g, t.Resources)
		}
	}
}

func (gs *Groups) announceGroup(g *Group, list []executor.Resource) {
	if g.announcing == nil {
		g.announcing = &announcing{}
		g.announcing.ctx, g.announcing.cancel = context.WithCancel(gs.Context())
	}
	under := g.announcing
	for _, r := range list {
		a, ok := gs.needs.Executors[r.Kind].(executor.Announcer)
		if !ok {
			continue
		}
		under.work.Add(1)
		gs.Go(func(context.Context) {
			defer under.work.Done()
			ctx, cancel := context.WithTimeout(under.ctx, announceLimit)
			defer cancel()
			if err := a.Announce(ctx, r); err != nil && under.ctx.Err() == nil {
				gs.Log().Warn("announce the address again", "resource", r.Name, "error", err)
			}
		})
	}
}
