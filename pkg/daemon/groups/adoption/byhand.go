package adoption

import (
	"cmp"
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
func (a *Adoption) InUse(ctx context.Context, groups []string) []Use {
	return a.InUseBy(ctx, nil, groups)
}

// A useQuestion asks a node what it has of some groups.
type useQuestion struct {
	Groups     []string            `json:"groups"`
	Definition *cluster.Definition `json:"definition,omitempty"` // nil for the active one
}

// InUseBy is like InUse, for the groups of a definition that is not active yet.
func (a *Adoption) InUseBy(ctx context.Context, next *cluster.Definition, groups []string) (uses []Use) {
	view := a.View()
	nodes := slices.DeleteFunc(view.NodeNames(), func(node string) bool {
		return !view.Node(node).Alive() ||
			!slices.ContainsFunc(groups, func(g string) bool { return standsAside(view, cmp.Or(next, view.Definition), g, node) })
	})
	ctx, cancel := context.WithTimeout(ctx, byHandLimit)
	defer cancel()
	answers, _ := member.AskAll[map[string]Use](ctx, a.Member, nodes, methodHas, useQuestion{groups, next})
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
	Disk      bool   `json:"disk,omitempty"`      // a file system or volume group is among them
	Diskless  bool   `json:"diskless,omitempty"`  // only applications run, without any disk or address of the group
	Misplaced bool   `json:"misplaced,omitempty"` // a disk is mounted on another directory than the group's
	Suspected bool   `json:"suspected,omitempty"` // only a start script's text says that the processes are the group's
}

func standsAside(view *state.State, d *cluster.Definition, group, node string) bool {
	g := d.Group(group)
	return g != nil && g.Has(node) && !view.Instance(group, node).Held
}

// has names, for each group that this node does not hold, the addresses, mounted disks and scripts' applications that it has
// all the same.
func (a *Adoption) has(ctx context.Context, _ string, q useQuestion) (map[string]Use, error) {
	view, found := a.View(), map[string]Use{}
	d := view.Definition
	if q.Definition != nil {
		d = q.Definition.Indexed()
	}
	for _, group := range q.Groups {
		t, err := a.needs.Worker.Target(d, group, 0)
		if err != nil || !standsAside(view, d, group, a.Name()) {
			continue
		}
		all := slices.DeleteFunc(slices.Concat(t.Stages()...), func(r executor.Resource) bool { return !sole(r) })
		var here []string
		misplaced, disk := false, false
		for i, res := range resources.SideBySide(all, func(r executor.Resource) executor.Result { return a.needs.Worker.Step(ctx, r, resources.JobProbe) }) {
			if res.Status == executor.Running {
				here, disk = append(here, nameOf(all[i])), disk || all[i].FileSystem != nil || all[i].VolumeGroup != nil
			} else if point := mountedElsewhere(ctx, view, all[i].FileSystem); point != "" {
				here, misplaced = append(here, nameOf(all[i])+" mounted on "+point), true
			}
		}
		diskless := len(here) == 0
		here = append(here, running(t, func(r executor.Resource) []int { return a.needs.Worker.Strays(ctx, d, r) })...)
		suspected := len(here) == 0
		if suspected {
			here = running(t, a.needs.Worker.Suspects)
		}
		found[group] = Use{Things: strings.Join(here, " and "), Disk: disk || misplaced, Diskless: diskless, Misplaced: misplaced, Suspected: suspected}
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
