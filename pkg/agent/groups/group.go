package groups

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/agent/scripts"
	"github.com/holdfast-ha/holdfast/pkg/agent/text"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/monitor"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A Group is what this node knows of one group on itself.
type Group struct {
	Job        resources.Job // under way; empty: none
	Generation uint64
	Cancel     context.CancelFunc
	Status     executor.Status // as last seen
	SeenAt     lease.Instant
	sentence   string
	Known      scheduler.LocalGroup // what this process has done with it; Seen, Busy and Tombstone are filled in for each pass
	stopSince  uint64               // of the stop under way
	Watch      *watch               // monitors, while it is online here
	Events     *scripts.Work        // of the job under way
	jobBegan   lease.Instant
	Apps       map[string]*appTrouble // applications that do not run as they should
	restarted  *restartEnd            // the last restart of applications that was asked for, until the log knows of its end
	Extending  bool                   // the job makes a file system larger: it gives way to what cannot wait
	prepared   occasion               // what this node has got ready for
	change     changeState
	memories   map[string]*monitor.Memory // of its applications, by their keys
	// swapSince is when an interface failed or came back since its addresses were looked at; 0: none did. swapAt: not before then.
	SwapSince, swapAt lease.Instant
	announcing        *announcing // of its addresses; nil: none
}

// Get is what this node knows of a group.
func (gs *Groups) Get(name string) *Group {
	g := gs.groups[name]
	if g == nil {
		g = &Group{Status: executor.Unknown}
		gs.groups[name] = g
	}
	return g
}

// announcePlan says when held addresses are announced again: at once, and some times after, because the switch or the
// neighbour may itself just come back.
func announcePlan(now lease.Instant) []lease.Instant {
	var out []lease.Instant
	for _, d := range []time.Duration{0, 200 * time.Millisecond, time.Second, 3 * time.Second} {
		out = append(out, now.Add(d))
	}
	return out
}

// Working lists the groups on which work is under way.
func (gs *Groups) Working() []string {
	var out []string
	for name, g := range gs.groups {
		if g.Job != "" {
			out = append(out, name)
		}
	}
	return out
}

func busyOf(j resources.Job) scheduler.Busy {
	switch j {
	case resources.JobProbe:
		return scheduler.Probing
	case resources.JobStart, resources.JobChange: // a stop breaks off both
		return scheduler.Starting
	case resources.JobStop:
		return scheduler.Stopping
	}
	return scheduler.Idle
}

// Seen is how the group was seen last, for the node's own rule.
func (g *Group) Seen() scheduler.Seen {
	if g.SeenAt == 0 || g.Job != "" {
		return scheduler.NotProbed
	}
	switch g.Status {
	case executor.Running:
		return scheduler.SeenRunning
	case executor.Stopped:
		return scheduler.SeenStopped
	case executor.Degraded:
		return scheduler.SeenPartly
	}
	return scheduler.SeenUnclear
}

// StopLocal stops a group, or first cancels its start.
func (gs *Groups) StopLocal(view *state.State, a scheduler.LocalAction) {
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
			gs.Submit(&state.Command{Note: &state.Note{Event: state.EventForeignResource, Node: gs.Name(), Group: a.Group, Sentence: a.Reason + text.Colon(g.sentence)}})
		}
	}
	g.stopSince, g.Known.StopFor = a.Since, ""
	if view.Instance(a.Group, gs.Name()).Cause == state.CauseFailure {
		g.Known.StopFor = a.Reason
	}
	if a.Since == 0 && !a.Foreign { // what is foreign now may be given to this node in a moment
		g.Known.Leaving = true
	}
	gs.BeginJob(view, a.Group, a.Generation, resources.JobStop)
}

// Adopt takes what runs here as started: its monitors begin.
func (gs *Groups) Adopt(view *state.State, group string, generation uint64) {
	g := gs.Get(group)
	if g.Job != "" {
		return
	}
	gs.Log().Info("adopted", "group", group, "generation", generation)
	g.Known.Started = generation
	i := view.Instance(group, gs.Name())
	g.inherit(i)
	g.memories, g.change = nil, changeState{survey: len(i.Changes) > 0 && g.Status != executor.Running}
	if len(gs.Shared.Failed()) > 0 {
		g.SwapSince = gs.Now() // while nobody looked an interface has failed
	}
	gs.beginWatch(view, group, generation, true)
	gs.AnnounceSoon()
	gs.holds()
}

// LetRun ends the care for a group that was taken out of the cluster's hands.
func (gs *Groups) LetRun(group string) {
	g := gs.Get(group)
	gs.endWatch(g)
	g.Known.Started, g.SeenAt = 0, 0
}

// Stands is a group's state on this node, as the node itself sees it.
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
