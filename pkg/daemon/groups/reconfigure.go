package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// This file applies definition changes to running groups. Package reconfig decides what stops and starts, a changeJob
// does it, and the rest of the group is left alone. The log keeps the pending work for each instance (state.Change)
// until this node reports it done, so nothing is lost if the group is busy or suspended, the daemon restarts, or the
// first attempt fails. A resource that could not be released stays part of the group for releases and probes. A failed
// change is retried when the operator clears or restarts the group.

// changeRetry is the interval between attempts to release a resource that was removed from a group.
const changeRetry = 30 * time.Second

// Changes brings running groups into line with a new definition. Use it only from the loop goroutine.
type Changes struct {
	*member.Member
	needs   *Needs
	groups  *Groups
	pending bool
}

// changeState tracks the changes of one group on this node. Its maps use the keys of the group's parts.
type changeState struct {
	results map[string]changeResult
	down    map[string]bool // kept parts that a change has stopped; during a job, all that it works on
	survey  bool            // adopted in the middle of a change, so down is not known yet
	wish    uint64          // the operator's restart for which failed changes were retried
	started map[string]bool // parts that the last job started
}

// A changeResult is the outcome of one version of a change, and its time.
type changeResult struct {
	failure // zero on success
	version uint64
	at      lease.Instant
	told    bool // the log has shown the failure
}

// changeEnd is a finished job, and the changes in the log that it handled.
type changeEnd struct {
	*changeJob
	changes []state.Change
}

// Follow invalidates the node's observations of changed groups, and updates their monitors.
func (cs *Changes) Follow(view *state.State, old *cluster.Definition) {
	fresh := view.Definition
	for _, name := range cs.groups.Names() {
		g := cs.groups.Get(name)
		if old == nil || old.Group(name) == nil || fresh.Group(name) == nil {
			continue
		}
		if resources.ThingsDiffer(old, fresh, name, cs.Name()) {
			g.SeenAt = 0 // the observation was of other resources
		}
		if g.Known.Started != 0 && g.Watch != nil { // monitors may have changed as well
			cs.groups.fitWatch(view, name, nothingStarted)
		}
	}
	cs.followPersistentIPs(old, fresh)
}

// Pending reports whether the last Reconcile has found a change. If not, it has no work until there is news.
func (cs *Changes) Pending() bool { return cs.pending }

// Reconcile applies the additions and removals that the log lists for groups here, and reports the outcome.
func (cs *Changes) Reconcile(view *state.State, now lease.Instant) {
	cs.pending = false
	for _, name := range cs.groups.Names() {
		g, i := cs.groups.Get(name), view.Instance(name, cs.Name())
		if len(i.Changes) == 0 {
			g.change.results = nil
			continue
		}
		cs.pending = true
		if !i.Held || g.Known.Started == 0 || g.Known.Started != i.Generation {
			continue
		}
		g.change.follow(i.Changes)
		cs.sayChanges(view, name, g, i)
		if g.Job != "" || g.Known.Leaving || i.State != state.Online || suspended(view, name) || cs.needs.Watchdog.LeaseEnds(now, 0) || cs.needs.Watchdog.CutOff() {
			continue
		}
		untried := g.change.untried(i.Changes)
		if !untried && !g.change.worthRetry(i.Changes, now) || scheduler.ChangeWaits(view, name) {
			continue
		}
		// Only an operator may cause a service to be stopped again for a release that has already failed.
		plan := reconfig.Pending(view, name, cs.Name())
		if untried || !slices.ContainsFunc(plan.Stop, func(p *reconfig.Part) bool { return p.Fate == reconfig.Kept && !g.change.down[p.Key] }) {
			cs.begin(view, name, plan, i.Changes)
		}
	}
}

// result returns the outcome of exactly this version of a change.
func (s *changeState) result(c state.Change) (changeResult, bool) {
	r, ok := s.results[c.Thing]
	return r, ok && r.version == c.Version
}

// follow forgets a failure that the operator has cleared in the log.
func (s *changeState) follow(list []state.Change) {
	for _, c := range list {
		switch r, ok := s.result(c); {
		case !ok || r.why == "":
		case c.Failed == r.why:
			r.told = true
			s.results[c.Thing] = r
		case c.Failed == "" && r.told:
			delete(s.results, c.Thing)
		}
	}
}

// untried reports whether a change should be started. It waits until the log has recorded the last job's successes,
// which would otherwise be part of the next plan.
func (s *changeState) untried(list []state.Change) bool {
	return !s.reporting(list) && slices.ContainsFunc(list, func(c state.Change) bool { _, ok := s.result(c); return !ok })
}

func (s *changeState) reporting(list []state.Change) bool {
	return slices.ContainsFunc(list, func(c state.Change) bool { r, ok := s.result(c); return ok && r.why == "" })
}

// worthRetry reports whether an automatic retry is due. That requires all failures to be transient.
func (s *changeState) worthRetry(list []state.Change, now lease.Instant) bool {
	return !slices.ContainsFunc(list, func(c state.Change) bool { r, _ := s.result(c); return !r.passing || now.Sub(r.at) < changeRetry })
}

// comeFirst reports whether the operator's restart must wait for changes of the group. Failed changes are retried for
// it, unless it concerns only applications that they do not keep from running.
func (cs *Changes) comeFirst(view *state.State, group string, wish *state.Restart) bool {
	g, list := cs.groups.Get(group), view.Instance(group, cs.Name()).Changes
	if len(list) == 0 {
		return false
	}
	concerned := len(wish.Applications) == 0 || slices.ContainsFunc(wish.Applications, func(app string) bool { return g.Apps[app] != nil })
	if concerned && g.change.wish != wish.Number {
		g.change.wish, g.change.started = wish.Number, nil
		maps.DeleteFunc(g.change.results, func(_ string, r changeResult) bool { return r.why != "" })
	}
	return g.change.untried(list) || g.change.reporting(list)
}

// sayChanges reports results until the log shows them. Their effect on the applications is reported first, so that a
// change never appears finished while the applications still show their old state.
func (cs *Changes) sayChanges(view *state.State, name string, g *Group, i state.Instance) {
	if i.State == state.Online && slices.ContainsFunc(view.Definition.Group(name).Applications, func(app string) bool {
		return (g.Apps[app] != nil) != (i.Apps[app] != nil)
	}) {
		return
	}
	c := &state.Changed{Node: cs.Name(), Incarnation: cs.Shared.Incarnation, Group: name, Generation: i.Generation}
	for _, x := range i.Changes {
		if r, ok := g.change.result(x); ok && (r.why == "" || r.why != x.Failed) {
			c.Done = append(c.Done, state.ChangeState{Thing: x.Thing, Version: x.Version, Failed: r.why})
		}
	}
	if len(c.Done) > 0 {
		cs.Once("changed/"+name, &state.Command{Changed: c})
	}
}

// begin carries out a plan in another goroutine. changes are the log's changes that it handles.
func (cs *Changes) begin(view *state.State, name string, plan reconfig.Plan, changes []state.Change) {
	g := cs.groups.Get(name)
	resolved, err := resources.Resolve(plan, name, cs.Name())
	if err != nil {
		cs.Log().Error("cannot change a group", "group", name, "error", err)
		g.change.record(changes, nil, failure{why: err.Error()}, cs.Now())
		return
	}
	j := &changeJob{Rework: resolved, needs: cs.needs, survey: g.change.survey, down: map[string]bool{},
		target: resources.Target{Group: name, Generation: g.Known.Started, Definition: view.Definition}}
	for _, p := range plan.Parts {
		if p.Fate == reconfig.Kept && g.change.down[p.Key] {
			j.down[p.Key] = true
		}
	}
	g.change.down = maps.Clone(j.down)
	for _, p := range slices.Concat(plan.Stop, plan.Start) {
		g.change.down[p.Key] = true
	}
	watchers, silent := g.Watch.take(func(key string) bool { return g.change.down[key] }), g.hush()
	ctx, cancel := context.WithCancel(cs.Context())
	g.Job, g.Cancel, g.jobBegan = resources.JobChange, cancel, cs.Now()
	cs.Go(func(context.Context) {
		defer cancel()
		silent()
		for _, w := range watchers {
			w.Stop()
		}
		j.run(executor.WithGeneration(ctx, j.target.Generation))
		cs.groups.done(Finished{Group: name, Generation: j.target.Generation, Job: resources.JobChange, Status: executor.Running,
			change: &changeEnd{j, changes}})
	})
}

// record stores the outcome of changes. Changes that are not in results get other.
func (s *changeState) record(changes []state.Change, results map[string]failure, other failure, now lease.Instant) {
	if s.results == nil {
		s.results = map[string]changeResult{}
	}
	for _, c := range changes {
		f, ok := results[c.Thing]
		if !ok {
			f = other
		}
		f.why = asLogged(f.why)
		s.results[c.Thing] = changeResult{failure: f, version: c.Version, at: now}
	}
}

// finish records the outcome of a change, and starts the monitors of the resources that now run. A cancelled job has no
// result: either the group leaves, or the change is started again.
func (cs *Changes) finish(g *Group, d Finished) {
	if g.Known.Started != d.Generation {
		return
	}
	j := d.change
	g.change.down, g.change.started = j.down, map[string]bool{}
	if !j.interrupted {
		g.change.survey = false
		g.change.record(j.changes, j.results(), failure{why: "node " + cs.Name() + " does not know the definition that has it"}, cs.Now())
	}
	for _, p := range j.Parts {
		g.change.started[p.Key] = p.Fate != reconfig.Gone && j.done[p]
		cs.notePart(g, j, p)
	}
	if g.Watch != nil {
		cs.groups.fitWatch(cs.View(), d.Group, func(r executor.Resource) bool { return g.change.started[resources.Key(r)] })
	}
	cs.Shared.StatusChanged()
}

// notePart reports what a job did with a part, unless the log's own changes already say so.
func (cs *Changes) notePart(g *Group, j *changeEnd, p *reconfig.Part) {
	r := j.Resource[p]
	f, failed := j.faults[p]
	note := func(event, sentence string) {
		cs.Submit(&state.Command{Note: &state.Note{Event: event, Node: cs.Name(), Group: r.Group, Sentence: redact.ForLog(sentence)}})
	}
	switch {
	case p.Fate == reconfig.Kept && j.done[p]:
		note(state.EventResourceModify, p.Name+" was stopped and started again for a change of the definition")
	case j.changes == nil && failed:
		note(state.EventError, p.Name+" could not be changed with the definition: "+f.why)
	case j.changes == nil && j.done[p]:
		note(state.EventResourceModify, p.Name+" was changed with the definition")
	}
	if r.App == nil {
		return
	}
	oldRuns := slices.ContainsFunc(j.Stop, func(o *reconfig.Part) bool { return o.Fate == reconfig.Gone && o.Name == p.Name && !j.done[o] })
	switch {
	case j.done[p]:
		delete(g.Apps, r.Name)
		if p.Fate != reconfig.Kept {
			delete(g.memories, p.Key)
		}
	case failed && p.Fate == reconfig.Added && oldRuns:
		g.trouble(r.Name, appTrouble{Is: state.TroubleUnwatched, why: "it runs as it was defined before a change that failed: " + f.why})
	case failed && (p.Fate == reconfig.Added || j.down[p.Key]):
		g.trouble(r.Name, appTrouble{Is: state.TroubleFailed, why: "it does not run after a change that failed: " + f.why})
	}
}

// resourceOf finds one resource of a group in a definition.
func (cs *Changes) resourceOf(d *cluster.Definition, group, thing string) (executor.Resource, error) {
	if d == nil || d.Group(group) == nil {
		return executor.Resource{}, fmt.Errorf("node %s does not know the definition that has it", cs.Name())
	}
	list, err := resources.Of(d, d.Group(group), cs.Name())
	if err != nil {
		return executor.Resource{}, err
	}
	k := slices.IndexFunc(list, func(r executor.Resource) bool { return resources.Key(r) == thing })
	if k < 0 {
		return executor.Resource{}, fmt.Errorf("the new definition on node %s does not have it", cs.Name())
	}
	return cs.needs.Worker.WithFailed(list[k]), nil
}

// leftovers returns the resources that were removed from the group and that this node may still have.
func (cs *Changes) leftovers(view *state.State, group string) []executor.Resource {
	var out []executor.Resource
	for _, c := range view.Instance(group, cs.Name()).Changes {
		if !c.Gone {
			continue
		}
		r, err := cs.resourceOf(view.Formers[c.From], group, c.Thing)
		if err != nil { // it cannot be probed, so the group must not count as stopped
			r = executor.Resource{Kind: executor.Kind(c.Name), Name: c.Name, Group: group}
		}
		out = append(out, r)
	}
	return out
}

// awaited reports whether a resource of a running group is waiting for a change to start it. Nothing else may start it
// or treat it as failed.
func (cs *Changes) awaited(view *state.State, group string, r executor.Resource) bool {
	s, key := &cs.groups.Get(group).change, resources.Key(r)
	return s.survey || s.down[key] || slices.ContainsFunc(view.Instance(group, cs.Name()).Changes, func(c state.Change) bool {
		x, ok := s.result(c)
		return !c.Gone && c.Thing == key && (!ok || x.why != "" && !s.started[key])
	})
}
