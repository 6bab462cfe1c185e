package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A stray is an application that runs on this node although another node holds its group, because a person or a
// package's script has started it. The node's own rule stops it, together with everything else of that group that is
// here. So nothing is stopped while any application of the group might be, or might take down, an application that
// belongs here.

// A sighting holds the observations of one application of a group for which this node is a standby.
type sighting struct {
	r      executor.Resource
	report executor.Report
	at     lease.Instant
	times  int  // consecutive times it was seen running
	told   bool // Needs.FoundRunning has been called for this sighting
	// stoppedBeside are the applications with the same agent that ran here when it was last seen stopped. The agent
	// has shown that it does not mistake those for this one.
	stoppedBeside []neighbour
	// confused means that it was seen running alongside others. It stays set, because an agent that confuses them
	// reports this one as stopped whenever they fail.
	confused bool

	// An agent that keeps its state on shared storage reports the other node's application, and its stop may hit that
	// one. So an agent gets only one stop until it has shown that it reports on this node.
	local, tried bool
	stoppedTimes int // consecutive times it was seen stopped
}

// add records one probe. beside lists the applications on this node with the same agent.
func (s *sighting) add(running bool, beside []neighbour) {
	if running {
		s.times, s.stoppedTimes = s.times+1, 0
		s.confused = s.confused || slices.ContainsFunc(beside, func(n neighbour) bool { return !s.toldApart(n) })
		return
	}
	s.times, s.stoppedTimes, s.stoppedBeside = 0, s.stoppedTimes+1, beside
	s.local = s.local || !s.tried || s.stoppedTimes > 1 // by the second probe, the other node would have restarted it
}

func (s *sighting) toldApart(n neighbour) bool {
	return n.online && !s.confused && slices.Contains(s.stoppedBeside, n)
}

// A neighbour is an application of a group that this node holds.
type neighbour struct {
	name, agent, params string
	online              bool
}

func (rd *Readiness) standsBy(view *state.State, group string) bool {
	return resources.StandsBy(view, group, rd.Name())
}

// mayTakeOver is like standsBy, but also holds while the other node starts or stops the group, or has failed to.
func (rd *Readiness) mayTakeOver(view *state.State, group string) bool {
	g := view.Definition.Group(group)
	if g == nil || g.Concurrent() || view.Instance(group, rd.Name()).Held || view.Groups[group] == nil || view.Groups[group].Suspended {
		return false
	}
	return slices.ContainsFunc(g.Nodes, func(node string) bool {
		i := view.Instance(group, node)
		return i.Held && i.State != state.Unmanaged
	})
}

func neighbourOf(app *cluster.ApplicationController) neighbour {
	name, _ := cluster.ParseAgent(app.Agent) // the definition is valid
	return neighbour{name: app.Name, agent: name.String(), params: fmt.Sprint(app.Params)}
}

// neighbours lists the applications on this node that one of these agents runs.
func (rd *Readiness) neighbours(view *state.State, agents ...string) []neighbour {
	var out []neighbour
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		inst := view.Instance(g.Name, rd.Name())
		if !inst.Held {
			continue
		}
		for _, name := range g.Applications {
			if app := view.Definition.ApplicationController(name); app != nil && app.Agent != "" {
				if n := neighbourOf(app); slices.Contains(agents, n.agent) {
					n.online = inst.State == state.Online && inst.Apps[name] == nil
					out = append(out, n)
				}
			}
		}
	}
	return out
}

// saw records a probe of an application that started with that view.
func (rd *Readiness) saw(view *state.State, r executor.Resource, report executor.Report, began lease.Instant) {
	if report.Status == executor.Unknown || !rd.standsBy(view, r.Group) {
		return
	}
	rd.mu.Lock()
	defer rd.mu.Unlock()
	s := rd.sightings[keyOf(r)]
	s.r, s.report, s.at, s.told = r, report, began, false
	running := report.Status == executor.Running // many agents report a failure when their files are elsewhere
	if r.Kind == executor.KindSystemd {
		s.local = true
		s.add(running, nil)
	} else {
		s.add(running, rd.neighbours(view, neighbourOf(r.App).agent))
	}
	rd.sightings[keyOf(r)] = s
}

func (rd *Readiness) seenRunning(r executor.Resource) bool {
	rd.mu.Lock()
	defer rd.mu.Unlock()
	return rd.sightings[keyOf(r)].times > 0
}

// entangled names an application that belongs on this node and might be hit by a stop of this one. same is true if both
// are the same application.
func (rd *Readiness) entangled(view *state.State, app *cluster.ApplicationController, s sighting) (other string, same bool) {
	self := neighbourOf(app)
	for _, n := range rd.neighbours(view, append([]string{self.agent}, s.report.Names...)...) {
		if n.params == self.params {
			return n.name, true
		}
		if !s.toldApart(n) {
			other = n.name
		}
	}
	if tied := rd.neighbours(view, s.report.StopsToo...); len(tied) > 0 && s.times > 0 {
		other = tied[0].name
	}
	return other, false
}

// protected names an application that belongs on this node and might be hit by a stop of the group.
func (rd *Readiness) protected(view *state.State, group string) string {
	for _, name := range view.Definition.Group(group).Applications {
		app := view.Definition.ApplicationController(name)
		if app == nil || app.Agent == "" {
			continue
		}
		if other, _ := rd.entangled(view, app, rd.sightings[key{group, executor.KindOf(app), name}]); other != "" {
			return other
		}
	}
	return ""
}

// reconcileStrays requests the stop of new strays, and returns concerns about those that remain. The caller holds the lock.
func (rd *Readiness) reconcileStrays(view *state.State) []concern.Concern {
	maps.DeleteFunc(rd.sightings, func(k key, s sighting) bool {
		app := view.Definition.ApplicationController(k.name)
		return !rd.standsBy(view, k.group) || app == nil || neighbourOf(app) != neighbourOf(s.r.App) ||
			!slices.Contains(view.Definition.Group(k.group).Applications, k.name)
	})
	var list []concern.Concern
	for k, s := range rd.sightings {
		if s.times == 0 {
			continue
		}
		if _, same := rd.entangled(view, s.r.App, s); same {
			continue // it runs here for the other group
		}
		c := problem.RunsTwice.About(k.name).OfClass(classOf(s.r)).In(k.group).On(rd.Name())
		if !s.local {
			c.Kind = problem.RunsTwiceByAgent
		}
		if other := rd.protected(view, k.group); other != "" {
			c = c.OfKind(problem.SeemsToRunTwice).With("other", other)
		} else if !s.told && (s.local || !s.tried) {
			s.told, s.tried = true, true
			rd.sightings[k] = s
			rd.needs.FoundRunning(s.r, s.report.Detail, s.at)
		}
		if s.times > 1 {
			list = append(list, concern.Of(c))
		}
	}
	return list
}
