package adoption

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// byHandLimit is how long a start waits for the other nodes' answers.
const byHandLimit = 3 * time.Second

// InUse says why offline groups must not start on their targets, or returns "". The cluster leaves an offline group's
// resources alone, so somebody may have mounted its disk on another node. A node that does not answer refuses nothing.
func (a *Adoption) InUse(ctx context.Context, targets map[string]string) string {
	view, groups := a.View(), slices.Sorted(maps.Keys(targets))
	nodes := slices.DeleteFunc(view.NodeNames(), func(node string) bool {
		return !view.Node(node).Alive() || !slices.ContainsFunc(groups, func(g string) bool {
			return node != targets[g] && slices.Contains(view.Definition.Group(g).Nodes, node)
		})
	})
	ctx, cancel := context.WithTimeout(ctx, byHandLimit)
	defer cancel()
	answers, _ := member.AskAll[map[string]string](ctx, a.Member, nodes, methodHas, groups)
	for _, group := range groups {
		for _, node := range nodes {
			if things := answers[node][group]; things != "" && node != targets[group] {
				return fmt.Sprintf("group %[1]s was not started, because node %[2]s has its %[3]s, outside the cluster. Stop and release that there, "+
					"and try again. Or let the cluster take it over: clmgr online resource_group %[1]s NODE=%[2]s", group, node, things)
			}
		}
	}
	return ""
}

// has names, for each group that this node does not hold, the addresses and mounted disks that it has all the same.
func (a *Adoption) has(ctx context.Context, _ string, groups []string) (map[string]string, error) {
	view, found := a.View(), map[string]string{}
	for _, group := range groups {
		t, err := a.needs.Worker.Target(view.Definition, group, 0)
		if err != nil || view.Instance(group, a.Name()).Held || !slices.Contains(view.Definition.Group(group).Nodes, a.Name()) {
			continue
		}
		all := slices.DeleteFunc(slices.Concat(t.Stages()...), func(r executor.Resource) bool { return !sole(r) })
		var here []string
		for i, res := range resources.SideBySide(all, func(r executor.Resource) executor.Result { return a.needs.Worker.Step(ctx, r, resources.JobProbe) }) {
			if res.Status == executor.Running {
				here = append(here, nameOf(all[i]))
			}
		}
		found[group] = strings.Join(here, " and ")
	}
	return found, nil
}
