package groups

import (
	"cmp"
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

const doubtsSource = "monitor-doubts"

// doubts lists the monitors whose failures are ignored, because their scripts are not proven.
func (gs *Groups) doubts() (list []concern.Concern) {
	doubts := gs.needs.Worker.Proofs.Doubts()
	for _, s := range slices.SortedFunc(maps.Keys(doubts), func(a, b monitor.Subject) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Monitor, b.Monitor))
	}) {
		for name, g := range gs.groups {
			if g.Watch != nil && g.Watch.apps[s.App].Group != "" {
				list = append(list, concern.Of(problem.MonitorUnproven.About(s.App).In(name).On(gs.Name()).With("monitor", s.Monitor).Because(doubts[s])))
			}
		}
	}
	return append(list, gs.remarks()...)
}

// remarks lists what is odd about the watched applications.
func (gs *Groups) remarks() (list []concern.Concern) {
	for name, g := range gs.all {
		if g.Watch == nil {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(g.Watch.posts)) {
			if g.memories[key] == nil {
				continue
			}
			app, r := g.Watch.posts[key].resource.Name, g.memories[key].Remarks()
			if r.PassingAlone != "" {
				list = append(list, concern.Of(problem.MonitorPassesAlone.About(app).In(name).On(gs.Name()).With("monitor", r.PassingAlone)))
			}
			if r.Untried != "" {
				list = append(list, concern.Of(problem.MonitorUntried.About(app).In(name).On(gs.Name()).With("monitor", r.Untried).Because(r.UntriedSays)))
			}
			if r.Twins != "" {
				list = append(list, concern.Of(problem.ApplicationTwice.About(app).In(name).On(gs.Name()).With("processes", r.Twins)))
			}
		}
	}
	return list
}
