package define

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Before a definition that stops part of a running group is accepted, the group's node checks the replacement. A node
// that does not answer causes no refusal, because it checks again before it stops anything.

// feasibleRequest asks a node whether it could change a group that it runs to this definition.
type feasibleRequest struct {
	Group      string              `json:"group"`
	Definition *cluster.Definition `json:"definition"`
}

type feasibleAnswer struct {
	Faults []string `json:"faults,omitempty"`
}

func (defs *Definitions) serveFeasible(ctx context.Context, _ string, q feasibleRequest) (feasibleAnswer, error) {
	view := defs.View()
	old := view.Definition
	if old == nil || q.Definition == nil || old.Group(q.Group) == nil || q.Definition.Group(q.Group) == nil {
		return feasibleAnswer{}, nil
	}
	plan := planOf(view, withDefinition(view, q.Definition, time.Time{}), q.Definition, q.Group, defs.Name())
	w, err := resources.Resolve(plan, q.Group, defs.Name())
	if err == nil {
		err = errors.Join(w.Check(ctx, defs.needs.Executors), w.CheckNewDisks(ctx, defs.needs.Executors),
			resources.CheckNextMounts(ctx, defs.needs.Executors, resources.Remounted(old, q.Definition, q.Group)))
	}
	if err == nil || ctx.Err() != nil {
		return feasibleAnswer{}, nil
	}
	return feasibleAnswer{Faults: strings.Split(err.Error(), "\n")}, nil
}

// feasible refuses a definition that would stop part of a running group for a replacement that cannot start, or under
// which its file systems could not be mounted again. Suspended groups are skipped, because their requirements may be
// met by the time they are resumed.
func (defs *Definitions) feasible(ctx context.Context, view *state.State, d *cluster.Definition) error {
	if err := defs.disksAreFree(ctx, view, d); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, fitLimit)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	var faults []string
	d = d.Indexed()
	for _, name := range view.GroupNames() {
		if g := view.Group(name); g == nil || g.Suspended || d.Group(name) == nil {
			continue
		}
		differs := func(node string) bool {
			return view.Instance(name, node).Held && resources.ThingsDiffer(view.Definition, d, name, node)
		}
		if !slices.ContainsFunc(view.Definition.Group(name).Nodes, differs) && len(resources.Remounted(view.Definition, d, name)) == 0 {
			continue
		}
		for _, node := range view.Definition.Group(name).Nodes {
			if view.Shown(name, node).State != state.Online {
				continue
			}
			wg.Go(func() {
				answer, err := member.Ask[feasibleAnswer](ctx, defs.Member, node, rpcFeasible, feasibleRequest{Group: name, Definition: d})
				if err != nil {
					defs.Log().Info("a node did not say whether it could change a group", "node", node, "group", name, "error", err)
				}
				mu.Lock()
				defer mu.Unlock()
				for _, f := range answer.Faults {
					faults = append(faults, "group "+name+" on node "+node+": "+f)
				}
			})
		}
	}
	wg.Wait()
	if len(faults) == 0 {
		return nil
	}
	slices.Sort(faults)
	return api.Errorf(api.CodeRefused, "nothing was changed or stopped, because the change cannot work: %s", strings.Join(faults, "; "))
}

// renamed returns the new name of a group that is otherwise unchanged in the new definition, or "" if there is none.
func renamed(old, d *cluster.Definition, group string) string {
	for _, g := range d.ResourceGroups {
		name := g.Name
		if g.Name = group; d.Group(group) == nil && old.Group(name) == nil && reflect.DeepEqual(&g, old.Group(group)) {
			return name
		}
	}
	return ""
}

// explainRefusal rewords the log's refusal to remove a group if the operator has only renamed it.
func explainRefusal(view *state.State, d *cluster.Definition, refused string) string {
	for i := range view.Definition.ResourceGroups {
		name := view.Definition.ResourceGroups[i].Name
		if refused == "" || !slices.ContainsFunc(view.NodeNames(), func(node string) bool { return view.Instance(name, node).Held }) {
			continue
		}
		if to := renamed(view.Definition, d, name); to != "" {
			return "group " + name + " cannot be renamed to " + to + " while it runs, because its node knows its resources by the group's name. " +
				"After the rename it starts by its policy, like a new group. Stop it first: clmgr offline resource_group " + name
		}
	}
	return refused
}
