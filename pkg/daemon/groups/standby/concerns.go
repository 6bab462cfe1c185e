package standby

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// longWait is longer than an election, which a Stale may have to wait for on any day.
const longWait = 3 * time.Second

// concerns lists the failures that no standby's report shows. The caller holds the lock.
func (s *Standbys) concerns(view *state.State, names []string) []concern.Concern {
	var out []concern.Concern
	self := s.own.Name()
	for _, name := range names {
		g, defined := s.groups[name], replica.Of(view.Definition, name, self) != nil
		if node, w := s.waiting(name); w != nil && time.Since(w.since) >= longWait {
			out = append(out, concern.Of(problem.WritesWait.About(name).In(name).On(self).With("standby", node).
				With("obstacle", cmp.Or(w.cause, "the log does not answer"))))
		}
		if g.restErr != nil && g.Up != nil && !defined {
			out = append(out, concern.Of(problem.StandbyNotStopped.About(self).With("resource", g.Up.Name).With("owner", name).From(g.restErr)))
		}
		if g.task != nil {
			out = append(out, s.risks(view.Definition, g.task.resource, g.task.role)...)
		}
		if c, refused := s.attributes.concern(name); refused && defined {
			out = append(out, c)
		}
	}
	return out
}

// found lists what the executor has found on this node's primary or standby.
func (s *Standbys) found(r executor.Resource, role role) (found []replica.Risk) {
	if x, ok := s.needs.Executors[r.Kind].(replica.Warner); ok && role == lead {
		found = x.Risks(r)
	}
	if x, ok := s.needs.Executors[r.Kind].(replica.Describer); ok && role == follow {
		found = x.StandbyRisks(r)
	}
	return found
}

func (s *Standbys) risks(d *cluster.Definition, r executor.Resource, role role) (out []concern.Concern) {
	for _, risk := range unwaived(d, s.own.Name(), s.found(r, role)) {
		out = append(out, concern.Concern{Code: risk.Code, Class: "resource_group", Object: r.Group, Group: r.Group,
			Critical: risk.Critical, Blocks: risk.Blocks,
			What: fmt.Sprintf("group %s on %s %s", r.Group, s.own.Name(), risk.What), Why: risk.Why, Advice: risk.Advice, Command: risk.Command})
	}
	return out
}
