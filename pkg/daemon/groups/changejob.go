package groups

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A changeJob carries out the plan for a change of a running group, outside the loop: it checks, stops and starts. If a
// step fails, it continues with the steps that do not depend on it, to bring back as much of the service as possible.
type changeJob struct {
	resources.Rework
	needs  *Needs
	target resources.Target
	// survey makes the job probe first, because an earlier daemon may have stopped resources for this change.
	survey bool

	// down holds the keys of resources that stay in the group but are stopped because of this or an earlier change.
	down        map[string]bool
	done        map[*reconfig.Part]bool    // released or started by this job
	faults      map[*reconfig.Part]failure // why a part was not done
	doubtful    map[*reconfig.Part]bool    // a stop left the part neither running nor stopped
	interrupted bool
}

// A failure is the reason why a step was not done.
type failure struct {
	why string
	// passing means that a release has failed, or that the step waits for one. Unlike a failed start, that is worth
	// retrying without an operator.
	passing bool
}

func (j *changeJob) run(ctx context.Context) {
	j.done, j.faults, j.doubtful = map[*reconfig.Part]bool{}, map[*reconfig.Part]failure{}, map[*reconfig.Part]bool{}
	defer func() { j.interrupted = ctx.Err() != nil }()
	if j.survey {
		j.findDown(ctx)
	}
	if err := j.Check(ctx, j.needs.Executors); err != nil {
		for _, p := range j.Parts {
			if p.Fate != reconfig.Kept || j.down[p.Key] {
				j.faults[p] = failure{why: "nothing was stopped, because the change cannot work: " + strings.ReplaceAll(err.Error(), "\n", "; ")}
			}
		}
		return
	}
	for _, p := range j.Stop {
		if ctx.Err() == nil {
			j.stop(context.WithoutCancel(ctx), p) // never interrupt a stop script
		}
	}
	for _, p := range j.Parts {
		if ctx.Err() == nil && (p.Fate == reconfig.Added || j.down[p.Key]) {
			j.start(ctx, p)
		}
	}
}

func (j *changeJob) findDown(ctx context.Context) {
	for _, p := range j.Parts {
		if p.Fate == reconfig.Kept && j.needs.Worker.Step(ctx, j.Resource[p], resources.JobProbe).Status == executor.Stopped {
			j.down[p.Key] = true
		}
	}
}

func (j *changeJob) stop(ctx context.Context, p *reconfig.Part) {
	if p.Fate == reconfig.Kept && j.down[p.Key] {
		return
	}
	for _, user := range j.Stop { // never stop a resource that a running one depends on
		if f, failed := j.faults[user]; failed && slices.Contains(user.Uses, p) {
			j.faults[p] = failure{why: user.Name + " uses it and could not be stopped: " + f.why, passing: true}
			return
		}
	}
	for _, o := range j.Parts { // the file systems of a volume group take those of the others with them that lie inside
		if j.Resource[p].All != nil && j.Resource[o].All != nil && o.Fate == reconfig.Kept && o.For == nil {
			j.down[o.Key] = true
		}
	}
	switch res := j.stopResource(ctx, p); {
	case res.Status != executor.Stopped:
		j.faults[p], j.doubtful[p] = failure{why: resources.SentenceOf(res), passing: true}, res.Status != executor.Running
	case p.Fate == reconfig.Gone:
		j.done[p] = true
	default:
		j.down[p.Key] = true
	}
}

// stopResource stops an application using its old definition, because a new stop script may be on a file system that is
// not mounted yet, or refer to the new address. If that fails it tries the new definition, in which the operator may
// have fixed the script.
func (j *changeJob) stopResource(ctx context.Context, p *reconfig.Part) executor.Result {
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

func (j *changeJob) start(ctx context.Context, p *reconfig.Part) {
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
	if res.Status != executor.Stopped { // its leftovers would block the next attempt
		j.needs.Worker.Step(context.WithoutCancel(ctx), r, resources.JobStop)
	}
}

// obstacle returns the reason why a part cannot start.
func (j *changeJob) obstacle(p *reconfig.Part) (failure, bool) {
	if old := j.rival(p); old != nil {
		return failure{why: fmt.Sprintf("the old %s could not be released: %s", old.Name, j.faults[old].why), passing: true}, true
	}
	for _, used := range p.Uses {
		missing := used.Fate == reconfig.Added && !j.done[used] || j.down[used.Key]
		if missing && (p.Fate != reconfig.Kept || !j.unchanged(used)) {
			f := j.faults[used]
			return failure{why: fmt.Sprintf("it needs %s, which could not be acquired: %s", used.Name, f.why), passing: f.passing}, true
		}
	}
	return failure{}, false
}

// rival returns a part that should have made way for a new one but is still there, or nil if there is none.
func (j *changeJob) rival(p *reconfig.Part) *reconfig.Part {
	k := slices.IndexFunc(j.Stop, func(o *reconfig.Part) bool {
		_, failed := j.faults[o]
		return p.Fate == reconfig.Added && failed && p.Competes(o)
	})
	if k < 0 {
		return nil
	}
	return j.Stop[k]
}

// unchanged reports whether everything that a new part was to replace still runs as before, so that its users can keep
// using it.
func (j *changeJob) unchanged(p *reconfig.Part) bool {
	return j.rival(p) != nil && !slices.ContainsFunc(j.Stop, func(o *reconfig.Part) bool { return p.Competes(o) && (j.done[o] || j.doubtful[o]) })
}

// results returns the outcome for each added or removed part, by key. The change is not complete while a resource that
// stays in the group is down; if none of the change's own steps failed, its last step carries the failure.
func (j *changeJob) results() map[string]failure {
	out, last, failed := map[string]failure{}, "", false
	for _, p := range slices.Concat(j.Stop, j.Start) {
		if p.Fate != reconfig.Kept {
			out[p.Key], last = j.faults[p], p.Key
			failed = failed || !j.done[p]
		}
	}
	if k := slices.IndexFunc(j.Parts, func(p *reconfig.Part) bool { return j.down[p.Key] }); k >= 0 && !failed {
		out[last] = failure{why: fmt.Sprintf("that step worked, but %s did not start again: %s", j.Parts[k].Name, j.faults[j.Parts[k]].why)}
	}
	return out
}
