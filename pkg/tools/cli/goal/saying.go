package goal

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// saying.go describes what a command is waiting for as an activity ("moving rg1 to node1: stopping it on node2") rather
// than as a difference between two states. It describes a failure with its cause and the next command.

// beginnings are the prefixes of sentences that already describe an activity in progress.
var beginnings = []string{"starting ", "stopping ", "moving ", "restarting ", "waiting ", "joining"}

// UnderWay returns the line to show while a command waits.
func UnderWay(what string, lacks []string) string {
	text := strings.Join(lacks, "; ")
	if strings.Contains(text, " could not be ") || slices.ContainsFunc(beginnings, func(b string) bool { return strings.HasPrefix(text, b) }) {
		return what + ": " + text
	}
	return what + ": waiting: " + text
}

// notReached returns the final message of a command for which nothing more is planned.
func notReached(lacks []string) string {
	text := strings.Join(lacks, "; ")
	if strings.Contains(text, " could not be ") {
		return text
	}
	return "this was not done, and the cluster plans nothing more: " + text
}

// because returns a reason in brackets, unless it merely repeats that an operator asked for it.
func because(reason string) string {
	if problem.IsRequest(reason) {
		return ""
	}
	return InBrackets(reason)
}

// inError says that a group could not be started or stopped on a node, and what to do.
func inError(g *api.Group, i *api.Instance) string {
	what, reason := "started", reasonFor(g, i)
	if why, stuck := problem.CutStopFailure(reason); i.Stuck || stuck {
		what, reason = "stopped", why
	}
	if all := problem.FailedStarts(reason); all != "" { // that says more than the one node
		return g.Name + " could not be started on " + console.FirstReason(all) + repairIt + g.Name
	}
	return g.Name + " could not be " + what + " on " + i.Node + InBrackets(reason) + repairIt + g.Name
}

// coming describes what a group is waiting for to become ONLINE on the node, or on any node if none is named.
func coming(st *api.Status, g *api.Group, node string) string {
	find := func(state string, here bool) *api.Instance {
		for k := range g.Instances {
			if i := &g.Instances[k]; i.State == state && (node == "" || here == (i.Node == node)) {
				return i
			}
		}
		return nil
	}
	if i := find(api.GroupError, true); i != nil {
		return inError(g, i)
	}
	if i := find(api.GroupAcquiring, true); i != nil {
		return "starting " + g.Name + " on " + i.Node + because(reasonFor(g, i))
	}
	to := " to " + node
	if node == "" {
		to = ""
	}
	if i := find(api.GroupReleasing, false); i != nil {
		return "moving " + g.Name + to + ": stopping it on " + i.Node + because(reasonFor(g, i))
	}
	if i := find(api.GroupOnline, false); i != nil {
		if target := g.On(node); target != nil && target.Failure != "" {
			return g.Name + " runs on " + i.Node + ", because it failed on " + node + ": " + target.Failure
		}
		if why := barred(st, g, node); why != "" && st.Cluster.State != api.ClusterUnstable {
			return g.Name + " could not be moved" + to + ", because " + why
		}
		return "moving " + g.Name + to + ": it still runs on " + i.Node
	}
	if i := find(api.GroupError, false); i != nil {
		return inError(g, i)
	}
	for _, state := range []string{api.Unknown, api.GroupUnmanaged} {
		if i := find(state, false); i != nil {
			return GroupIs(st, g.Name, i.Node)
		}
	}
	if why := cmp.Or(lacksData(st, g), standbyFailure(g, node)); why != "" {
		return g.Name + " could not be started, because " + why
	}
	if why := barred(st, g, node); why != "" && st.Cluster.State != api.ClusterUnstable {
		return g.Name + " could not be started, because " + why + ". It starts by itself when the condition passes"
	}
	where, why := "", whyOffline(g)
	if g.Queued != nil { // what stopped it is over
		why = g.Queued.Reason
	}
	if node != "" {
		where = " on " + node
		if i := g.On(node); i != nil && i.Reason != "" && i.Reason != g.Sentence && (i.Due != "" || !works(st, node)) {
			why = i.Reason
		}
	}
	return "waiting for " + g.Name + " to start" + where + because(why)
}

// works reports whether a node is working. If so, the reason why a group once left it is out of date.
func works(st *api.Status, node string) bool {
	n := st.Node(node)
	return n != nil && n.State == api.NodeNormal
}

// going describes what a group is waiting for to stop on the node.
func going(st *api.Status, g *api.Group, i *api.Instance) string {
	switch i.State {
	case api.GroupReleasing:
		return "stopping " + g.Name + " on " + i.Node + because(reasonFor(g, i))
	case api.GroupError:
		return inError(g, i)
	case api.GroupOnline, api.GroupAcquiring:
		return "waiting for " + g.Name + " to stop on " + i.Node
	}
	return "waiting for " + GroupIs(st, g.Name, i.Node)
}

// servicesComing and servicesGoing describe the progress of a node's cluster services.
func servicesComing(st *api.Status, n *api.Node) string {
	if n.State == api.NodeJoining || n.State == api.NodeOffline {
		return "starting cluster services on " + n.Name
	}
	return "waiting for cluster services: " + NodeIs(st, n.Name)
}

func servicesGoing(st *api.Status, n *api.Node) string {
	if n.State == api.NodeLeaving || n.State == api.NodeNormal {
		return "stopping cluster services on " + n.Name
	}
	return "waiting for cluster services: " + NodeIs(st, n.Name)
}

// Unsettled says what the cluster is still doing.
func Unsettled(st *api.Status) []string {
	// Between two leaders the state is unknown, but the work goes on.
	if electing := st.Cluster.State == api.Unknown && !st.Cluster.Stale(); st.Cluster.State != api.ClusterUnstable && !electing {
		return nil
	}
	verbs := map[string]string{"acquire": "starting ", "release": "stopping ", "restart": "restarting the application of ",
		api.StepServe: "waiting for the monitors of ", api.StepRoute: "waiting for the platform to route the address of "}
	var out []string
	for _, p := range st.Pending {
		if p.Group != "" && verbs[p.Op] != "" {
			out = append(out, verbs[p.Op]+p.Group+" on "+p.Node+because(p.Reason))
		} else {
			out = append(out, strings.Replace(p.Op, "services", "cluster services", 1)+" on "+p.Node+InBrackets(p.Reason))
		}
	}
	if len(out) == 0 {
		out = FirstChecks(st)
	}
	for i := range st.Groups {
		g := &st.Groups[i]
		if nowhere := !slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State != api.GroupOffline }); len(out) == 0 && nowhere && g.Wanted == api.GroupOnline &&
			lacksData(st, g) == "" {
			out = append(out, coming(st, g, ""))
		}
	}
	for _, n := range st.ServingNodes() {
		if len(out) == 0 && (n.State == api.NodeSilent || n.State == api.NodeIsolated) {
			out = append(out, "waiting for proof that "+n.Name+" is down"+InBrackets(n.Reason))
		}
	}
	if len(out) == 0 {
		out = []string{someWork}
	}
	return out
}

// someWork is the fallback when nothing more specific is known. It is omitted next to other messages.
const someWork = "waiting for the cluster to become stable"

// withoutRepeats removes duplicates, and sentences that add nothing to the others.
func withoutRepeats(lacks []string) []string {
	lacks = SaidOnce(lacks)
	if len(lacks) > 1 {
		lacks = slices.DeleteFunc(lacks, func(s string) bool { return s == someWork })
	}
	return lacks
}
