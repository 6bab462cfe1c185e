package groups

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Group is the local state of one group on this node.
type Group struct {
	Job        resources.Job // in progress; empty if none
	Generation uint64
	Cancel     context.CancelFunc
	Status     executor.Status // as last seen
	SeenAt     lease.Instant
	sentence   string
	Known      nodeplan.LocalGroup // what this process has done with it; Seen, Busy and Tombstone are filled in for each pass
	stopSince  uint64              // of the stop in progress
	Watch      *watch              // monitors, while it is online here
	Events     *events.Work        // of the job in progress
	hurry      func()              // ends the patience of that job's stops; may be nil
	jobBegan   lease.Instant
	Apps       map[string]*appTrouble // applications that are not running properly
	restarted  *restartEnd            // the last requested restart of applications, until the log has its result
	Extending  bool                   // the job is extending a file system, and yields to urgent work
	prepared   occasion               // the occasion that this node has prepared for
	change     changeState
	memories   map[string]*monitor.Memory // of its applications, by their keys
	// SwapSince is when an interface failed or came back since the group's addresses were last checked, or 0 if none
	// did. swapAt is the earliest time for the swap.
	SwapSince, swapAt lease.Instant
	announcing        *announcing // of its addresses; nil if none
	stopsForeign      bool        // the stop in progress removes what belongs to another node
	ranBefore         bool        // its last start found it running or handed over, so it may serve although that start failed
	unstopped         bool        // it is in Needs.Starts
	notStopped        string      // why a stop or a probe has not found it stopped
}

// Get returns the local state of a group.
func (gs *Groups) Get(name string) *Group {
	g := gs.groups[name]
	if g == nil {
		g = &Group{Status: executor.Unknown}
		gs.groups[name] = g
	}
	return g
}

// Runs reports whether a group is started here and is to stay, and whether a job on it is in progress.
func (gs *Groups) Runs(name string) (runs, busy bool) {
	g := gs.groups[name]
	return g != nil && g.Known.Started != 0 && !g.Known.Leaving, g != nil && g.Job != ""
}

// Working lists the groups that have a job in progress.
func (gs *Groups) Working() []string {
	var out []string
	for name, g := range gs.all {
		if g.Job != "" {
			out = append(out, name)
		}
	}
	return out
}

func busyOf(j resources.Job) nodeplan.Busy {
	switch j {
	case resources.JobProbe:
		return nodeplan.Probing
	case resources.JobStart, resources.JobChange: // a stop cancels both
		return nodeplan.Starting
	case resources.JobStop:
		return nodeplan.Stopping
	}
	return nodeplan.Idle
}

// Seen returns the group's last observed state, for the node's own rule.
func (g *Group) Seen() nodeplan.Seen {
	if g.SeenAt == 0 || g.Job != "" {
		return nodeplan.NotProbed
	}
	switch g.Status {
	case executor.Running:
		return nodeplan.SeenRunning
	case executor.Stopped:
		return nodeplan.SeenStopped
	case executor.Degraded:
		return nodeplan.SeenPartly
	}
	return nodeplan.SeenUnclear
}

// StopLocal stops a group, or first cancels its start.
func (gs *Groups) StopLocal(view *state.State, a nodeplan.LocalAction) {
	g := gs.Get(a.Group)
	switch g.Job {
	case resources.JobStart, resources.JobChange:
		gs.cancelJob(a.Group)
		return
	case "":
	default:
		return
	}
	if a.Foreign {
		news := false
		if g.Known.Foreign, news = g.Known.Foreign.Again(gs.Now()); news {
			gs.Log().Error(a.Reason, "group", a.Group, "what", g.sentence)
			gs.Submit(&state.Command{Note: &state.Note{Event: state.EventForeignResource, Node: gs.Name(), Group: a.Group, Sentence: a.Reason + phrase.Colon(g.sentence)}})
		}
	}
	g.stopSince, g.Known.StopFor, g.stopsForeign = a.Since, "", a.Foreign
	if view.Instance(a.Group, gs.Name()).Cause == state.CauseFailure {
		g.Known.StopFor = a.Reason
	}
	if a.Since == 0 && !a.Foreign { // a group that is foreign now may soon be given to this node
		g.Known.Leaving = true
	}
	gs.BeginJob(view, a.Group, a.Generation, resources.JobStop)
}

// Adopt treats a group that runs here as started, and starts its monitors.
func (gs *Groups) Adopt(view *state.State, group string, generation uint64) {
	g := gs.Get(group)
	if g.Job != "" {
		return
	}
	gs.Log().Info("adopted", "group", group, "generation", generation)
	g.Known.Started = generation
	gs.noteStarted(view, group)
	i := view.Instance(group, gs.Name())
	g.inherit(i)
	g.memories, g.change = nil, changeState{survey: len(i.Changes) > 0 && g.Status != executor.Running}
	if d := view.Definition.Group(group); d != nil && (i.Starting || i.State == state.Acquiring || i.Outside) { // it may still be coming up, also by hand
		for _, app := range d.Applications {
			g.memoryOf(cluster.ApplicationKey(view.Definition.ApplicationController(app))).LookAway()
		}
	}
	if len(gs.Shared.Failed()) > 0 {
		g.SwapSince = gs.Now() // an interface failed while no daemon was watching
	}
	gs.beginWatch(view, group, generation, true)
	gs.AnnounceSoon()
	gs.holds()
}

// LetRun stops watching a group that the cluster no longer manages.
func (gs *Groups) LetRun(group string) {
	g := gs.Get(group)
	gs.endWatch(g)
	g.Known.Started, g.SeenAt = 0, 0
}

// Stands returns a group's state on this node, as the node itself sees it.
func (g *Group) Stands(i state.Instance) string {
	switch {
	case g.Job == resources.JobStart:
		return api.GroupAcquiring
	case g.Job == resources.JobStop:
		return api.GroupReleasing
	case g.Known.StopFailed:
		return api.GroupError
	case g.Known.Started != 0:
		return api.GroupOnline
	case i.State == state.Unmanaged && i.Held:
		return api.GroupUnmanaged
	case g.SeenAt != 0 && g.Status == executor.Stopped:
		return api.GroupOffline
	}
	return api.Unknown
}
