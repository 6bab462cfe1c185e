package disks

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	source = "disk-tests"

	// A stall shows after testEvery and noticeAfter at the latest.
	testEvery   = 15 * time.Second
	noticeAfter = 10 * time.Second
	// testAgain is the length of a test, and the time from one to the next, while something is wrong.
	testAgain = 3 * time.Second
	// steadyFor is how long a standby's disks must have answered. When an array comes back, the paths of one node may
	// return that much later than those of another.
	steadyFor = time.Minute
	// hesitation is the longest wait for a disk that explains no failure of a monitor.
	hesitation = time.Second
)

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Executors executor.Registry
}

// Disks is the part of the daemon that tests the groups' disks. It is safe for concurrent use.
type Disks struct {
	*member.Member
	needs Needs

	mu     sync.Mutex
	groups map[string]*record // of the groups that may run here
}

// A record is what the tests of one group have shown. An instant is 0 while it does not apply.
type record struct {
	tested                                   bool
	troubleSince, untestedSince, steadySince lease.Instant
	failed                                   bool // the trouble has outlasted what the cluster tolerates
	concerns                                 []concern.Concern
}

// New returns a Disks that answers other nodes. It tests nothing by itself before Start.
func New(own *member.Member, needs Needs) *Disks {
	ds := &Disks{Member: own, needs: needs, groups: map[string]*record{}}
	member.Serve(own, rpcSteady, ds.serveSteady)
	return ds
}

// Start gives each group a goroutine, so that one silent disk does not hide another.
func (ds *Disks) Start() {
	ds.Go(func(ctx context.Context) {
		for ctx.Err() == nil {
			news := ds.News()
			d := ds.View().Definition
			if d == nil {
				select {
				case <-news:
				case <-ctx.Done():
				}
				continue
			}
			ds.follow(d)
			_ = sleep.For(ctx, ds.untilNextTest())
		}
	})
}

// untilNextTest keeps all groups on one beat, because waking up costs more than a test.
func (ds *Disks) untilNextTest() time.Duration { return testEvery - ds.Now().Sub(0)%testEvery }

// follow begins to watch the groups that are new.
func (ds *Disks) follow(d *cluster.Definition) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; ds.groups[g.Name] == nil && ds.concernsThisNode(d, g) {
			ds.groups[g.Name] = &record{}
			ds.Go(func(ctx context.Context) { ds.watch(ctx, g.Name) })
		}
	}
	ds.raise()
}

func (ds *Disks) concernsThisNode(d *cluster.Definition, g *cluster.ResourceGroup) bool {
	return g != nil && g.Has(ds.Name()) && (len(g.FileSystems)+len(g.VolumeGroups)+len(g.RawDisks) > 0 || d.Replicated(g) != nil)
}

// watch tests a group's disks for as long as it may run here.
func (ds *Disks) watch(ctx context.Context, group string) {
	for ctx.Err() == nil {
		if d := ds.View().Definition; d == nil || !ds.concernsThisNode(d, d.Group(group)) {
			ds.mu.Lock()
			delete(ds.groups, group)
			ds.raise()
			ds.mu.Unlock()
			return
		}
		began := ds.Now()
		calm := ds.round(ctx, group)
		pause := testAgain - ds.Now().Sub(began)
		if calm && pause > 0 { // after a slow test, a stall may just have begun
			pause = ds.untilNextTest()
		}
		_ = sleep.For(ctx, max(pause, 0))
	}
}

// round tests a group's disks once and shows the result. It reports whether nothing is about to change.
func (ds *Disks) round(ctx context.Context, group string) (calm bool) {
	r, began := ds.recordOf(group), ds.Now()
	limit, patience := noticeAfter, noticeAfter
	if !r.tested && !ds.View().Instance(group, ds.Name()).Held { // a fallback may be waiting for this node
		limit, patience = testAgain, 0
	} else if r.troubleSince != 0 {
		limit = testAgain
	}
	found := ds.test(ctx, group, limit)
	if ctx.Err() != nil {
		return true
	}
	r.note(found, began, ds.Now())
	view := ds.View()
	shown := ds.Now().Sub(r.troubleSince) >= patience || slices.ContainsFunc(r.concerns, func(c concern.Concern) bool { return c.Blocks })
	r.concerns = found.concerns(view, group, ds.Name(), shown, r.untestedSince != 0 && ds.Now().Sub(r.untestedSince) >= 2*testEvery)
	if r.failed {
		r.concerns = append(r.concerns, ds.refuges(ctx, group, found.troubled[0].Disk)...)
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	*ds.groups[group] = r
	ds.raise()
	return r.troubleSince == 0
}

// note records the result of a test. Only the time without a single answer counts, so that the freezes of backups do not
// add up.
func (r *record) note(found findings, began, now lease.Instant) {
	since := func(at *lease.Instant, holds bool, from lease.Instant) {
		if !holds {
			*at = 0
		} else if *at == 0 {
			*at = from
		}
	}
	since(&r.troubleSince, len(found.troubled) > 0, began)
	since(&r.untestedSince, len(found.untested) > 0, began)
	since(&r.steadySince, found.sound, now)
	r.tested, r.failed = true, r.troubleSince != 0 && now.Sub(r.troubleSince) >= iostall.DataLimit
}

func (ds *Disks) recordOf(group string) record {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if r := ds.groups[group]; r != nil {
		return *r
	}
	return record{}
}

// raise shows the concerns of all groups. Until each has been tested, the earlier daemon's stand. The caller holds mu.
func (ds *Disks) raise() {
	var list []concern.Concern
	complete := true
	for r := range maps.Values(ds.groups) {
		list, complete = append(list, r.concerns...), complete && r.tested
	}
	if complete || len(list) > 0 {
		ds.Concerns.Raise(source, concern.Tidy(list))
	}
}

// Failed names a disk of the group that has not answered here for longer than the cluster tolerates, or returns "".
func (ds *Disks) Failed(group string) string {
	r := ds.recordOf(group)
	if i := slices.IndexFunc(r.concerns, func(c concern.Concern) bool { return c.Blocks }); r.failed && i >= 0 {
		return r.concerns[i].Object
	}
	return ""
}

// Outlast tests the group's disks now, waits while one of them is silent, and reports whether one was. There is no limit:
// no restart could work meanwhile, and the group moves if that can help.
func (ds *Disks) Outlast(ctx context.Context, group string) (stalled bool) {
	for limit := hesitation; ctx.Err() == nil && ds.test(ctx, group, limit).silent; limit = testAgain {
		stalled = true
	}
	return stalled
}

// use says whether the group's mounts may be touched: it runs here under the cluster's control, so that nobody is about to
// unmount them. A test that already hangs is followed up in any state, or a release would make it look healed. After a
// failed release that may have been an earlier daemon's test.
func (ds *Disks) use(view *state.State, group string) executor.DiskUse {
	i, g := view.Instance(group, ds.Name()), view.Group(group)
	settled := i.State == state.Online && len(i.Changes) == 0 || i.State == state.Error
	switch {
	case !i.Held:
		return executor.DiskIdle
	case settled && g != nil && !g.Suspended, ds.recordOf(group).troubleSince != 0:
		return executor.DiskInUse
	case i.State == state.Releasing:
		return executor.DiskLeaving
	}
	return executor.DiskIdle
}
