package evidence

import (
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A standby may never have started an application with scripts. The holder tells it what the processes look like, so
// that it recognises an instance that somebody else starts there.

// eachSought visits the group's applications that have scripts.
func (e *Evidence) eachSought(d *cluster.Definition, group string, visit func(executor.Seeker, executor.Resource)) {
	x, ok := e.needs.Executors[executor.KindApplication].(executor.Seeker)
	if !ok || d.Group(group) == nil {
		return
	}
	for _, name := range d.Group(group).Applications {
		if a := d.ApplicationController(name); a != nil && a.Agent == "" {
			visit(x, executor.Resource{Kind: executor.KindApplication, Name: name, Group: group, App: a})
		}
	}
}

func (e *Evidence) likenessesOf(d *cluster.Definition, group string) map[string][]executor.Likeness {
	out := map[string][]executor.Likeness{}
	e.eachSought(d, group, func(x executor.Seeker, r executor.Resource) { out[r.Name] = x.Likenesses(r) })
	return out
}

func (e *Evidence) learnLikenesses(d *cluster.Definition, group string, theirs map[string][]executor.Likeness) {
	e.eachSought(d, group, func(x executor.Seeker, r executor.Resource) {
		if list, told := theirs[r.Name]; told {
			if err := x.Learn(r, list); err != nil {
				e.Log().Warn("cannot record what an application's processes look like", "application", r.Name, "cause", err.Error())
			}
		}
	})
}
