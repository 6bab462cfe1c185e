// Package groups holds this node's state of its resource groups, and applies the node's own rule (nodeplan.Local) to
// them: it starts, stops and adopts them, watches the running ones, restores lost resources, and follows changes of the
// definition. Jobs run outside the loop, one at a time for each group.
package groups

import (
	"context"
	"maps"
	"slices"

	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/arming"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Groups manages the resource groups on this node. Call its methods only from the loop goroutine, unless they say
// otherwise.
type Groups struct {
	*member.Member
	needs Needs

	Losses  *Losses
	Changes *Changes

	groups     map[string]*Group
	names      []string // see Names
	sorted     []*Group // in their order
	local      localGroups
	plan       announcePlan
	forbidding map[string]bool // groups whose tombstone is being written
	vgConcerns *vgConcerns
}

// Needs lists this package's dependencies on the rest of the daemon. The functions are called from the loop goroutine.
type Needs struct {
	Worker    *resources.Worker
	Scripts   *events.Scripts
	Executors executor.Registry
	Metrics   *metrics.Metrics
	// Tombstones has the generations that must never start here again.
	Tombstones *executor.Tombstones
	// Starts has the groups that this boot has started and not stopped.
	Starts *Starts
	// TellSystem writes a line into the system's own error log.
	TellSystem func(text string)
	// StateStalls reports whether this node cannot write its log. It may be nil.
	StateStalls func() bool
	// CostlyAnnouncements says that an announcement runs commands and configures the address again, as on AIX.
	CostlyAnnouncements bool

	Watchdog Watchdog
	Networks Networks
	Volume   resources.Volume
}

// Watchdog knows this node's lease, and can reset the node. Its methods are called only from the loop.
type Watchdog interface {
	// LeaseEnds reports whether this node must release its groups within the given time.
	LeaseEnds(now lease.Instant, in time.Duration) bool
	// CutOff reports whether this node cannot get its lease over any network, and is therefore handing over its groups.
	CutOff() bool
	// Deadman returns the connection to the deadman, or nil if there is none.
	Deadman() arming.Deadman
	// Reset resets this node.
	Reset(why string)
}

// Networks knows which networks this node has lost. Its methods are called only from the loop.
type Networks interface {
	// Down reports whether a network is lost, in fact or for a test, and why.
	Down(name string, now lease.Instant) (why string, down bool)
	// Lost returns the networks that are lost in fact, with the reasons.
	Lost() map[string]string
}

// A Holder is notified that this node holds something. The deadman is one.
type Holder interface {
	HoldsSomething(bool) error
}

// New returns a Groups that knows nothing about any group yet.
func New(own *member.Member, needs Needs) *Groups {
	m := &Groups{Member: own, needs: needs, groups: map[string]*Group{}, forbidding: map[string]bool{}}
	m.vgConcerns = newVGConcerns(own.Name())
	m.Losses = &Losses{Member: own, needs: &m.needs, groups: m}
	m.Changes = &Changes{Member: own, needs: &m.needs, groups: m}
	member.Serve(own, rpcDoubt, m.serveDoubt)
	return m
}

// Known returns the local state of a group, or nil if there is none.
func (gs *Groups) Known(name string) *Group { return gs.groups[name] }

// Names returns the sorted names of the groups that have local state. Do not change the list.
func (gs *Groups) Names() []string {
	if len(gs.names) != len(gs.groups) { // no group is ever forgotten
		gs.names, gs.sorted = slices.Sorted(maps.Keys(gs.groups)), nil
		for _, name := range gs.names {
			gs.sorted = append(gs.sorted, gs.groups[name])
		}
	}
	return gs.names
}

// all yields the groups in the order of Names. It avoids the map, because each pass of the loop uses it several times.
func (gs *Groups) all(yield func(string, *Group) bool) {
	names := gs.Names()
	for i, g := range gs.sorted {
		if !yield(names[i], g) {
			return
		}
	}
}

// Forbid stores the promise never to start the generation here again.
func (gs *Groups) Forbid(group string, generation uint64) {
	if gs.forbidding[group] {
		return
	}
	gs.forbidding[group] = true
	gs.Go(func(context.Context) {
		if err := gs.needs.Tombstones.Write(group, generation); err != nil {
			gs.Log().Error("cannot store that a group must not start here again", "group", group, "error", err)
		}
		gs.OnLoop(func() { delete(gs.forbidding, group) })
	})
}

// NewLife forgets what this process has done with the groups, because the boot rejoins as a new incarnation.
func (gs *Groups) NewLife() {
	for _, g := range gs.groups {
		g.Known = nodeplan.LocalGroup{}
	}
}

// holds tells the deadman, in another goroutine, that this node holds something.
func (gs *Groups) holds() {
	dm := gs.needs.Watchdog.Deadman()
	if dm == nil {
		return
	}
	gs.Go(func(context.Context) {
		if err := dm.HoldsSomething(true); err != nil {
			gs.Log().Warn("the deadman did not confirm that this node holds groups", "error", err)
		}
	})
}

// Start starts watching for resources that are missing or must not be here.
func (gs *Groups) Start() {
	gs.Go(gs.Losses.watch)
	gs.Go(gs.needs.Worker.WatchUnwatched)
	gs.Go(gs.needs.Worker.WatchInstances)
	gs.Go(gs.needs.Worker.WatchRoom)
}

// Applications fills in the status of the monitored applications.
func (gs *Groups) Applications(out map[string]AppStatus) {
	for _, g := range gs.groups {
		if g.Watch != nil {
			g.Watch.Fill(out)
		}
	}
}

// Close stops the monitors. Releases in progress wait for no command and no process, because nothing is left to notice
// the lease running out.
func (gs *Groups) Close() {
	for _, g := range gs.groups {
		gs.endWatch(g)
		g.Events.Hurry()
		g.hurryStops()
	}
}
