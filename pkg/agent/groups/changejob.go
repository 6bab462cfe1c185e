package groups

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/scheduler/rework"
)

// A changeJob carries out the plan for a change of a running group, beside the loop: it checks, stops, and starts. Where a step fails it
// goes on with what does not depend on that step, so that as much of the service as possible is back at the end.
type changeJob struct {
	resources.Rework
	needs  *Needs
	target resources.Target
	// survey: an earlier daemon may have stopped things for this change, so the job looks first at what runs.
	survey bool

	// down has the keys of what the group keeps and does not run because of a change, this one or one before.
	down        map[string]bool
	done        map[*rework.Part]bool    // released or started by this job
	faults      map[*rework.Part]failure // why not
	doubtful    map[*rework.Part]bool    // its stop has left it neither running nor stopped
	interrupted bool
}

// A failure is why a step was not done.
type failure struct {
	why string
	// passing: a release has failed, or the step waits for one. That is worth another try without an operator; a start that fails is not.
	passing bool
}

func (j *changeJob) run(ctx context.Context) {
	j.done, j.faults, j.doubtful = map[*rework.Part]bool{}, map[*rework.Part]failure{}, map[*rework.Part]bool{}
	defer func() { j.interrupted = ctx.Err() != nil }()
	if j.survey {
		j.findDown(ctx)
	}
	if err := j.Check(ctx, j.needs.Executors); err != nil {
		for _, p := range j.Parts {
			if p.Fate != rework.Kept || j.down[p.Key] {
				j.faults[p] = failure{why: "nothing was stopped, because the change cannot work: " + strings.ReplaceAll(err.Error(), "\n", "; ")}
			}
		}
		return
	}
	for _, p := range j.Stop {
		if ctx.Err() == nil {
			j.stop(context.WithoutCancel(ctx), p) // a stop script is not cut short
		}
	}
	for _, p := range j.Parts {
		if ctx.Err() == nil && (p.Fate == rework.Added || j.down[p.Key]) {
			j.start(ctx, p)
		}
	}
}

func (j *changeJob) findDown(ctx context.Context) {
	for _, p := range j.Parts {
		if p.Fate == rework.Kept && j.needs.Worker.Step(ctx, j.Resource[p], resources.JobProbe).Status == executor.Stopped {
			j.down[p.Key] = true
		}
	}
}

func (j *changeJob) stop(ctx context.Context, p *rework.Part) {
	if p.Fate == rework.Kept && j.down[p.Key] {
		return
	}
	for _, user := range j.Stop { // nothing is taken away from under what still runs
		if f, failed := j.faults[user]; failed && slices.Contains(user.Uses, p) {
			j.faults[p] = failure{why: user.Name + " uses it and could not be stopped: " + f.why, passing: true}
			return
		}
	}
	switch res := j.stopResource(ctx, p); {
	case res.Status != executor.Stopped:
		j.faults[p], j.doubtful[p] = failure{why: resources.SentenceOf(res), passing: true}, res.Status != executor.Running
	case p.Fate == rework.Gone:
		j.done[p] = true
	default:
		j.down[p.Key] = true
	}
}

// stopResource stops an application as it was defined before the change: a new stop script may lie on the file system that is to come, or
// name the new address. If that fails the new definition gets its turn, in which the operator may have repaired the script.
func (j *changeJob) stopResource(ctx context.Context, p *rework.Part) executor.Result {
	r := j.Resource[p]
	if r.App != nil {
		before := r
		before.App = p.Cause().From.ApplicationController(r.Name)
		if before.App != nil && resources.Key(before) == p.Key && !reflect.DeepEqual(before.App, r.App) {
			if res := j.needs.Worker.Step(ctx, before, resources.JobStop); res.Status == executor.Stopped {
				return res
			}
		}
	}
	return j.needs.Worker.Step(ctx, r, resources.JobStop)
}

func (j *changeJob) start(ctx context.Context, p *rework.Part) {
	if f, blocked := j.obstacle(p); blocked {
		j.faults[p] = f
		return
	}
	r := j.needs.Worker.WithFailed(j.Resource[p])
	res := j.needs.Worker.StartResource(ctx, j.target, r)
	if res.Err == nil && res.Status == executor.Running {
		j.done[p] = true
		delete(j.down, p.Key)
		return
	}
	j.faults[p] = failure{why: resources.SentenceOf(res)}
	if res.Status != executor.Stopped { // what it has left would be in the way of the next try
		j.needs.Worker.Step(context.WithoutCancel(ctx), r, resources.JobStop)
	}
}

// obstacle says why a part cannot start.
func (j *changeJob) obstacle(p *rework.Part) (failure, bool) {
	if old := j.rival(p); old != nil {
		return failure{why: fmt.Sprintf("the old %s could not be released: %s", old.Name, j.faults[old].why), passing: true}, true
	}
	for _, used := range p.Uses {
		missing := used.Fate == rework.Added && !j.done[used] || j.down[used.Key]
		if missing && (p.Fate != rework.Kept || !j.unchanged(used)) {
			f := j.faults[used]
			return failure{why: fmt.Sprintf("it needs %s, which could not be acquired: %s", used.Name, f.why), passing: f.passing}, true
		}
	}
	return failure{}, false
}

// rival is a part that should have made room for a new one and is still there; nil: there is none.
func (j *changeJob) rival(p *rework.Part) *rework.Part {
	k := slices.IndexFunc(j.Stop, func(o *rework.Part) bool {
		_, failed := j.faults[o]
		return p.Fate == rework.Added && failed && p.Competes(o)
	})
	if k < 0 {
		return nil
	}
	return j.Stop[k]
}

// unchanged reports whether all that a new part was to replace still runs as before, so that its users can go on with that.
func (j *changeJob) unchanged(p *rework.Part) bool {
	return j.rival(p) != nil && !slices.ContainsFunc(j.Stop, func(o *rework.Part) bool { return p.Competes(o) && (j.done[o] || j.doubtful[o]) })
}

// results says what became of each part that comes or goes, by its key. While something that the group keeps is down, the change as a whole
// is not done: if no step of its own has failed, its last one carries the failure.
func (j *changeJob) results() map[string]failure {
	out, last, failed := map[string]failure{}, "", false
	for _, p := range slices.Concat(j.Stop, j.Start) {
		if p.Fate != rework.Kept {
			out[p.Key], last = j.faults[p], p.Key
			failed = failed || !j.done[p]
		}
	}
	if k := slices.IndexFunc(j.Parts, func(p *rework.Part) bool { return j.down[p.Key] }); k >= 0 && !failed {
		out[last] = failure{why: fmt.Sprintf("that step worked, but %s did not start again: %s", j.Parts[k].Name, j.faults[j.Parts[k]].why)}
	}
	return out
}
