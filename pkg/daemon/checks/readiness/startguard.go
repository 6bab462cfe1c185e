package readiness

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// guardStarts keeps the system from starting the units that it would start at boot. A survey that has not answered for
// all of them changes nothing.
func (rd *Readiness) guardStarts(ctx context.Context, view *state.State, units []item, reports []executor.Report) {
	x, ok := rd.needs.Executors[executor.KindSystemd].(executor.StartGuard)
	if !ok || rd.needs.Identity == "" || slices.ContainsFunc(reports, func(r executor.Report) bool { return r.Status == executor.Unknown }) {
		return
	}
	var list []executor.Guarded
	for i, it := range units {
		g, report := view.Definition.Group(it.Group), reports[i]
		atBoot := slices.ContainsFunc(report.Warnings, func(w executor.Warning) bool { return w.Kind == executor.StartsAtBoot })
		// Another group may need the same unit here, or one that requires it.
		shared := slices.ContainsFunc(units, func(other item) bool {
			agent := neighbourOf(other.App).agent
			return other.Group != it.Group && (slices.Contains(report.Names, agent) || slices.Contains(report.StopsToo, agent))
		})
		if g == nil || !atBoot || shared || !rd.manages(view, g) {
			continue
		}
		held := slices.ContainsFunc(g.Nodes, func(node string) bool { return view.Instance(g.Name, node).Held })
		list = append(list, executor.Guarded{Resource: it.Resource, Free: !held})
	}
	err, stuck := bounded(ctx, rd, "the guards of the units", quickLimit, func(ctx context.Context) error {
		return x.GuardStarts(ctx, list, rd.needs.Identity)
	})
	if failed := err != nil || stuck != nil; failed != rd.guardsFail {
		if rd.guardsFail = failed; err != nil {
			rd.Log().Warn("cannot keep systemd from starting an application at boot", "cause", err.Error())
		}
	}
}

// manages reports whether only the cluster may start a group's applications, and on one node at a time.
func (rd *Readiness) manages(view *state.State, g *cluster.ResourceGroup) bool {
	s := view.Group(g.Name)
	return s != nil && !s.Suspended && !g.Concurrent() && !state.Unclaimed(view, g.Name, rd.Name()) &&
		!slices.ContainsFunc(g.Nodes, func(node string) bool { return view.Instance(g.Name, node).State == state.Unmanaged })
}
