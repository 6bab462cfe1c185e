package adoption

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// byHandLimit is how long a start waits for the other nodes' answers.
const byHandLimit = 3 * time.Second

// InUse says why offline groups must not start on their targets, or suspended ones be resumed there, or returns "". The
// cluster leaves such a group's resources alone, so somebody may have mounted its disk on another node. A node that does
// not answer refuses nothing.
func (a *Adoption) InUse(ctx context.Context, targets map[string]string) string {
	view, groups := a.View(), slices.Sorted(maps.Keys(targets))
	nodes := slices.DeleteFunc(view.NodeNames(), func(node string) bool {
		return !view.Node(node).Alive() || !slices.ContainsFunc(groups, func(g string) bool {
			return node != targets[g] && slices.Contains(view.Definition.Group(g).Nodes, node)
		})
	})
	ctx, cancel := context.WithTimeout(ctx, byHandLimit)
	defer cancel()
	answers, _ := member.AskAll[map[string]use](ctx, a.Member, nodes, methodHas, groups)
	for _, group := range groups {
		for _, node := range nodes {
			u := answers[node][group]
			if u.Things == "" || node == targets[group] {
				continue
			}
			why := fmt.Sprintf(", because node %s has its %s, outside the cluster. Stop and release that there, and try again", node, u.Things)
			if holder, _ := view.Group(group).Holder(); holder != "" {
				return "group " + group + " stays suspended" + why
			}
			return "group " + group + " was not started" + why +
				phrase.If(!u.Misplaced, ". Or let the cluster take it over: clmgr online resource_group "+group+" NODE="+node)
		}
	}
	return ""
}

// A use is what a node has of a group that it does not hold.
type use struct {
	Things    string `json:"things"`
	Misplaced bool   `json:"misplaced,omitempty"` // a disk is mounted on another directory than the group's
}

// has names, for each group that this node does not hold, the addresses, mounted disks and scripts' applications that it has
// all the same.
func (a *Adoption) has(ctx context.Context, _ string, groups []string) (map[string]use, error) {
	view, found := a.View(), map[string]use{}
	for _, group := range groups {
		t, err := a.needs.Worker.Target(view.Definition, group, 0)
		if err != nil || view.Instance(group, a.Name()).Held || !slices.Contains(view.Definition.Group(group).Nodes, a.Name()) {
			continue
		}
		all := slices.DeleteFunc(slices.Concat(t.Stages()...), func(r executor.Resource) bool { return !sole(r) })
		var here []string
		misplaced := false
		for i, res := range resources.SideBySide(all, func(r executor.Resource) executor.Result { return a.needs.Worker.Step(ctx, r, resources.JobProbe) }) {
			if res.Status == executor.Running {
				here = append(here, nameOf(all[i]))
			} else if point := mountedElsewhere(ctx, view, all[i].FileSystem); point != "" {
				here, misplaced = append(here, nameOf(all[i])+" mounted on "+point), true
			}
		}
		for _, r := range t.Resources {
			if pids := a.needs.Worker.Strays(ctx, view.Definition, r); len(pids) > 0 {
				here = append(here, fmt.Sprintf("%s (processes %v)", nameOf(r), pids))
			}
		}
		found[group] = use{strings.Join(here, " and "), misplaced}
	}
	return found, nil
}

// mountedElsewhere returns a directory on which this node has mounted the data that last served, or "". The device's name
// alone proves nothing, because it may lead to one of this node's own disks.
func mountedElsewhere(ctx context.Context, view *state.State, f *cluster.FileSystem) string {
	if f == nil || view.Served[f.DataKey()].ID == "" || collect.FileSystemOn(f.Device) != view.Served[f.DataKey()].ID {
		return ""
	}
	mounts, _ := collect.UsesOf(ctx, f.Device, f.MountPoint)
	for _, m := range mounts {
		if strings.HasPrefix(m.Source, "/dev/") && collect.DeviceNumber(m.Source) == collect.DeviceNumber(f.Device) {
			return m.Point
		}
	}
	return ""
}
