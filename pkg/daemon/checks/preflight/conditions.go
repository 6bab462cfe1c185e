package preflight

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// tryConditions lists the group's conditions that fail on a node now. They never block the group: the cluster does not
// start or stop what they check, and follows it as soon as it changes.
func (p *Preflight) tryConditions(ctx context.Context, d *cluster.Definition, g *cluster.ResourceGroup, node string) []api.PreflightStep {
	list := slices.DeleteFunc(conditions.Of(d, node), func(c cluster.Condition) bool { return !slices.Contains(g.Conditions, c.Name) })
	if len(list) == 0 {
		return nil
	}
	failing, _ := conditions.Try(ctx, p.m, d, node, list) // a node that does not answer is listed as unchecked
	var steps []api.PreflightStep
	for _, c := range list {
		why, fails := failing[c.Name]
		if !fails {
			continue
		}
		problem := fmt.Sprintf("condition %s fails now: %s", c.Name, why)
		if len(c.Processes) > 0 {
			problem += ". The cluster does not start it: start it on each node of the group, and at boot"
		}
		steps = append(steps, api.PreflightStep{Node: node, Problem: problem})
	}
	return steps
}
