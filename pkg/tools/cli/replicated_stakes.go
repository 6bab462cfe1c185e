package cli

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// weighLoss says what it means to go on with the copy on a node.
func weighLoss(st *api.Status, g *api.Group, node string) stakes {
	c, holder := g.Copies.On(node), health.Holder(g)
	// A current copy fails if another database has taken its place. Naming it accepts that database.
	replaced := c.State == api.CopyCurrent && c.Standby == api.StandbyFailed && holder == ""
	switch d := g.Copies.Dispute; {
	case d != nil && !c.Partial && (node == d.Node || c.State == api.CopyCurrent):
		return stakes{cost: weighDispute(g, node)}
	case c.State == api.CopyCurrent && !replaced:
		return stakes{needless: "the copy on " + node + " is current, so nothing is given up; " + goal.GroupIs(st, g.Name, "")}
	case holder != "" && g.On(holder).State == api.Unknown:
		return stakes{refused: g.Name + " may still run on " + holder + ". First the cluster needs proof that " + holder + " is down; see clmgr explain " + g.Name}
	case holder == node && len(g.Copies.Where(api.CopyCurrent)) == 0: // as after a forced configuration
	case holder != "" && holder != node && health.EndedWithNode(st, g.On(holder)):
	case holder != "":
		return stakes{refused: goal.GroupIs(st, g.Name, holder) + ", so no data is lost. To go on with the copy on " + node +
			" anyway, first run: clmgr offline resource_group " + g.Name}
	case c.Partial:
		return stakes{refused: "the copy on " + node + " is missing or half copied, so it cannot be used. Bring back a node with a whole copy, or restore a backup"}
	}
	cost := "For " + g.Name + ", " + health.Loss(g, node) + "."
	if replaced {
		cost = "For " + g.Name + ", whatever " + node + " holds now counts as the data, although its standby has failed. What it lacks is given up."
	}
	for _, other := range g.Copies.Where(api.CopyCurrent) {
		if other == node {
			continue
		}
		n, in := st.Node(other), g.On(other)
		if health.Willing(st, g, other) && g.Wanted == api.GroupOnline && !g.Suspended && in.State == api.GroupOffline && !in.Tried {
			return stakes{refused: "no loss is needed: " + other + " has the newest data and is up, so " + g.Name +
				" starts there as soon as it can. To see what it waits for: clmgr explain " + g.Name}
		}
		if !goal.Away(n) && c.State == api.CopyKept {
			cost += " Note that " + other + " answers, and that each of the two copies may have writes that the other lacks."
		} else if !goal.Away(n) && g.Copies.On(other).Standby == api.StandbyFailed {
			cost += " Note that " + other + " answers and had the newest data: nothing is lost if you can repair its copy."
		} else if !goal.Away(n) {
			cost += " Note that " + other + " answers and has the newest data: nothing is lost if " + g.Name + " starts there."
		}
	}
	if goal.Away(st.Node(node)) {
		cost += " Note that " + node + " does not answer: " + g.Name + " stays offline until it is back."
	}
	others := slices.DeleteFunc(slices.Clone(g.Nodes), func(n string) bool { return n == node })
	if len(others) > 0 {
		cost += " The data on " + console.Join(others) + " is kept until you run clmgr discard copy."
	}
	return stakes{cost: cost}
}

// weighDispute says what it means to choose between a copy that was made a primary by hand and a current one.
func weighDispute(g *api.Group, node string) string {
	cost := "For " + g.Name + ", whatever was written on " + g.Copies.Dispute.Node + " outside the cluster is given up."
	if node == g.Copies.Dispute.Node {
		cost = "For " + g.Name + ", whatever " + node + " holds now counts as the data. What it lacks is given up."
		if g.Copies.On(node).State != api.CopyCurrent {
			cost += " Note that " + health.Loss(g, node) + "."
		}
	}
	return cost + " The other copies are kept until you run clmgr discard copy."
}

// weighDiscard says what it means to overwrite the copy on a node.
func weighDiscard(st *api.Status, g *api.Group, node string) stakes {
	current := g.Copies.Where(api.CopyCurrent)
	switch c := g.Copies.On(node); {
	case c.State == api.CopyCurrent:
		return stakes{refused: "the copy on " + node + " is current. Only a kept copy can be discarded"}
	case c.State != api.CopyKept:
		return stakes{needless: "the copy on " + node + " is not kept: " + health.CopyIs(st, g, node)}
	case len(current) == 0 || g.Copies.New || health.LacksData(st, g) != nil:
		return stakes{refused: g.Name + " has no current copy that is known to work, so this one may be the best. See clmgr explain " + g.Name}
	}
	return stakes{cost: "The copy of " + g.Name + " on " + node + " will be overwritten with the data of " + console.Join(current) +
		". Whatever only " + node + " has is lost for good, so save what you need first."}
}
