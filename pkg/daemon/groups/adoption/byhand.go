package adoption

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// byHandLimit is how long a start waits for the other nodes' answers.
const byHandLimit = 3 * time.Second

// InUse lists what nodes have of the groups without holding them. A node that does not answer has nothing.
func (a *Adoption) InUse(ctx context.Context, groups []string) (uses []Use) {
	view := a.View()
	nodes := slices.DeleteFunc(view.NodeNames(), func(node string) bool {
		return !view.Node(node).Alive() || !slices.ContainsFunc(groups, func(g string) bool { return standsAside(view, g, node) })
	})
	ctx, cancel := context.WithTimeout(ctx, byHandLimit)
	defer cancel()
	answers, _ := member.AskAll[map[string]Use](ctx, a.Member, nodes, methodHas, groups)
	for _, group := range groups {
		for _, node := range nodes {
			if u := answers[node][group]; u.Things != "" {
				u.Group, u.Node = group, node
				uses = append(uses, u)
			}
		}
	}
	return uses
}

// A Use is what a node has of a group that it does not hold.
type Use struct {
	Group     string `json:"-"`
	Node      string `json:"-"`
	Things    string `json:"things"`
	Diskless  bool   `json:"diskless,omitempty"`  // only applications run, without any disk or address of the group
	Misplaced bool   `json:"misplaced,omitempty"` // a disk is mounted on another directory than the group's
	Suspected bool   `json:"suspected,omitempty"` // only a start script's text says that the processes are the group's
}

func standsAside(view *state.State, group, node string) bool {
	g := view.Definition.Group(group)
	return g != nil && g.Has(node) && !view.Instance(group, node).Held
}

// has names, for each group that this node does not hold, the addresses, mounted disks and scripts' applications that it has
// all the same.
func (a *Adoption) has(ctx context.Context, _ string, groups []string) (map[string]Use, error) {
	view, found := a.View(), map[string]Use{}
	for _, group := range groups {
		t, err := a.needs.Worker.Target(view.Definition, group, 0)
		if err != nil || !standsAside(view, group, a.Name()) {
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
		diskless := len(here) == 0
		here = append(here, running(t, func(r executor.Resource) []int { return a.needs.Worker.Strays(ctx, view.Definition, r) })...)
		suspected := len(here) == 0
		if suspected {
			here = running(t, a.needs.Worker.Suspects)
		}
		found[group] = Use{Things: strings.Join(here, " and "), Diskless: diskless, Misplaced: misplaced, Suspected: suspected}
	}
	return found, nil
}

// running names the group's resources for which find has processes.
func running(t resources.Target, find func(executor.Resource) []int) (names []string) {
	for _, r := range t.Resources {
		if pids := find(r); len(pids) > 0 {
			names = append(names, fmt.Sprintf("%s (processes %v)", nameOf(r), pids))
		}
	}
	return names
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
