package disks

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// That a standby has reported nothing proves nothing: its test may hang. So the
// holder asks, and the standby tests again before it answers.

const (
	rpcSteady = "disks-steady"
	askLimit  = testAgain + 2*time.Second
)

// serveSteady reports whether the group's disks answer here now, and have done so for a while.
func (ds *Disks) serveSteady(ctx context.Context, _ string, group string) (bool, error) {
	since := ds.recordOf(group).steadySince
	return since != 0 && ds.Now().Sub(since) >= steadyFor && ds.test(ctx, group, testAgain).sound, nil
}

// refuges returns a concern for each standby whose disks answer, if the group runs or starts here.
func (ds *Disks) refuges(ctx context.Context, group, disk string) (list []concern.Concern) {
	view := ds.View()
	g, i := view.Definition.Group(group), view.Instance(group, ds.Name())
	if stays(view, group) || !i.Held || i.State != state.Online && i.State != state.Acquiring {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(g.Nodes), func(n string) bool { return n == ds.Name() || !view.Node(n).Alive() })
	asking, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	steady, _ := member.AskAll[bool](asking, ds.Member, others, rpcSteady, group) // the next round asks again
	for _, node := range others {
		if steady[node] {
			list = append(list, concern.Of(problem.DiskFailed.About(node).In(group).On(ds.Name()).With("disk", disk)))
		}
	}
	if len(list) > 0 && len(ds.test(ctx, group, hesitation).troubled) == 0 { // it has come back meanwhile
		return nil
	}
	return list
}

// stays reports whether a silent disk does not move the group.
func stays(view *state.State, group string) bool {
	g, run := view.Definition.Group(group), view.Group(group)
	return g == nil || g.Concurrent() || len(g.Nodes) == 1 || g.Fallover == cluster.FalloverBringOffline || run != nil && run.Suspended ||
		onlyReports(view.Definition, g)
}

// onlyReports reports whether the definition asks that the loss of one of the group's volume groups is only reported.
func onlyReports(d *cluster.Definition, g *cluster.ResourceGroup) bool {
	return slices.ContainsFunc(g.VolumeGroups, func(name string) bool {
		v := d.VolumeGroup(name)
		return v != nil && v.Critical && v.FailureAction == cluster.VolumeGroupNotify
	})
}
