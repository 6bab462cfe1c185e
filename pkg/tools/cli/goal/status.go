package goal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// Acts reports whether the instance is in a state in which its node applies definition changes.
func Acts(i *api.Instance) bool { return i.State == api.GroupOnline || i.State == api.GroupAcquiring }

// ChangesOf lists the group's pending definition changes that match want, or all if want is nil.
func ChangesOf(g *api.Group, want func(*api.Instance, *api.InstanceChange) bool) []string {
	var out []string
	for k := range g.Instances {
		i := &g.Instances[k]
		for n := range i.Changes {
			if want == nil || want(i, &i.Changes[n]) {
				out = append(out, "group "+g.Name+": "+i.Changes[n].Sentence)
			}
		}
	}
	return out
}

// ChangesNow lists the group's changes that the nodes are to apply now or have failed to apply. It keeps those that
// match want, or all if want is nil.
func ChangesNow(g *api.Group, want func(*api.InstanceChange) bool) []string {
	return ChangesOf(g, func(i *api.Instance, c *api.InstanceChange) bool {
		return !g.Suspended && Acts(i) && (want == nil || want(c))
	})
}

// Untried reports whether a change has not failed and is therefore still pending.
func Untried(c *api.InstanceChange) bool { return c.Failed == "" }

// changesOfGroups is ChangesNow of several groups.
func changesOfGroups(st *api.Status, groups []string, want func(*api.InstanceChange) bool) []string {
	var out []string
	for _, name := range groups {
		if g := st.Group(name); g != nil {
			out = append(out, ChangesNow(g, want)...)
		}
	}
	return out
}

// GroupNames lists the groups.
func GroupNames(st *api.Status) []string {
	out := make([]string, 0, len(st.Groups))
	for i := range st.Groups {
		out = append(out, st.Groups[i].Name)
	}
	return out
}

// NodeNames lists the nodes.
func NodeNames(st *api.Status) []string {
	out := make([]string, 0, len(st.Nodes))
	for i := range st.Nodes {
		out = append(out, st.Nodes[i].Name)
	}
	return out
}

// Chosen returns the named nodes, or all.
func Chosen(st *api.Status, names []string) []*api.Node {
	var out []*api.Node
	for i := range st.Nodes {
		if len(names) == 0 || slices.Contains(names, st.Nodes[i].Name) {
			out = append(out, &st.Nodes[i])
		}
	}
	return out
}

// ErrorsOf lists where the group is in ERROR, with the next command.
func ErrorsOf(st *api.Status, g *api.Group) []string {
	var out []string
	for i := range g.Instances {
		if g.Instances[i].State == api.GroupError {
			out = append(out, inError(g, &g.Instances[i]))
		}
	}
	if g.Route != nil && g.Route.State == api.RouteFailed {
		out = append(out, notRouted(st, g))
	}
	return out
}

// notRouted says why the platform has not confirmed the addresses of a group that is online.
func notRouted(st *api.Status, g *api.Group) string {
	for i := range st.Concerns {
		if p := &st.Concerns[i]; p.Group == g.Name && p.Code == problem.RouteNotSet.Code {
			return p.What + because(p.Why)
		}
	}
	return "waiting for the platform to route the address of " + g.Name + " to " + g.Route.Node
}

// fewGroups is how many groups a result names one by one.
const fewGroups = 10

// WhereGroupsAre says where each group runs. Of many, it only counts those that are online.
func WhereGroupsAre(st *api.Status) string {
	var out []string
	online := 0
	for i := range st.Groups {
		switch g := &st.Groups[i]; {
		case len(g.OnlineOn()) == 0:
			out = append(out, GroupIs(st, g.Name, ""))
		case len(st.Groups) <= fewGroups:
			out = append(out, isOnline(st, g))
		default:
			online++
		}
	}
	switch {
	case len(st.Groups) == 0:
		return "there are no resource groups"
	case len(st.Groups) > fewGroups:
		out = append([]string{fmt.Sprintf("%d of %d groups are ONLINE", online, len(st.Groups))}, health.Condense(st, out)...)
	}
	return strings.Join(out, "; ")
}

// GroupsAre says where some groups are.
func GroupsAre(st *api.Status, groups []string) string {
	var out []string
	for _, g := range groups {
		out = append(out, GroupIs(st, g, ""))
	}
	return strings.Join(out, "; ")
}

// ApplicationsOf names the applications of a group, whether it runs or not.
func ApplicationsOf(g *api.Group) []string {
	var out []string
	for i := range g.Resources {
		if g.Resources[i].Kind == "application" {
			out = append(out, g.Resources[i].Name)
		}
	}
	return out
}

// Away reports whether a node is unavailable for now. It does its pending work when it returns.
func Away(n *api.Node) bool {
	return n.State == api.NodeSilent || n.State == api.NodeDead || n.State == api.NodeIsolated || n.State == api.Unknown || n.Incarnation == 0
}

// Instance returns the group's state on a node, or nil if it cannot run there.
func Instance(st *api.Status, group, node string) *api.Instance {
	if g := st.Group(group); g != nil {
		return g.On(node)
	}
	return nil
}

func anyInstance(st *api.Status, group, state string) bool {
	g := st.Group(group)
	if g == nil {
		return false
	}
	for i := range g.Instances {
		if g.Instances[i].State == state {
			return true
		}
	}
	return false
}

// NodeIs describes a node: "node2 is DEAD (fenced by ipmi1)".
func NodeIs(st *api.Status, node string) string {
	n := st.Node(node)
	if n == nil {
		return node + " is not a node of the cluster"
	}
	return node + " is " + console.OrUnknown(n.State) + InBrackets(n.Reason)
}

// GroupIs describes a group: "app_rg is ACQUIRING on node2 (starting app1)". Without a node it covers every instance
// that is not simply OFFLINE.
func GroupIs(st *api.Status, group, node string) string {
	g := st.Group(group)
	if g == nil {
		return group + " is not a group of the cluster"
	}
	if node != "" {
		i := g.On(node)
		if i == nil {
			return group + " cannot run on " + node + ", which is not in its list"
		}
		return group + " is " + i.Text() + " on " + node + InBrackets(reasonFor(g, i))
	}
	var parts []string
	for k := range g.Instances {
		if i := &g.Instances[k]; i.State != api.GroupOffline {
			parts = append(parts, i.Text()+" on "+i.Node+InBrackets(reasonFor(g, i)))
		}
	}
	if why := cmp.Or(lacksData(st, g), barred(st, g, "")); len(parts) == 0 && why != "" && g.Wanted != api.GroupOffline {
		return group + " is OFFLINE everywhere, because " + why
	}
	if len(parts) == 0 {
		return group + " is OFFLINE everywhere" + InBrackets(whyOffline(g))
	}
	return group + " is " + strings.Join(parts, " and ")
}

// reasonFor returns the reason to show for an instance. None is needed if it is ONLINE, or OFFLINE because the group
// runs elsewhere.
func reasonFor(g *api.Group, i *api.Instance) string {
	switch {
	case i.State == api.GroupOnline, i.State == api.GroupOffline && i.Reason == g.Sentence:
		return ""
	case i.Reason == "" && i.State != api.GroupOffline:
		return g.Sentence
	}
	return i.Reason
}

// whyOffline returns the reason why a group runs on no node.
func whyOffline(g *api.Group) string {
	for k := range g.Instances {
		if i := &g.Instances[k]; i.Due != "" {
			if i.Reason != "" {
				return i.Reason
			}
			return "due to " + strings.ToLower(i.Due)
		}
	}
	return cmp.Or(g.Why, g.Sentence) // the last decision may be long past
}

// InBrackets formats the reason that follows a statement. A reason consists of the decision and its cause, which may be
// identical.
func InBrackets(s string) string {
	if s == "" {
		return ""
	}
	return " (" + strings.Join(SaidOnce(strings.Split(s, "; ")), "; ") + ")"
}

// SaidOnce removes each sentence that another one repeats, exactly or with a further clause.
func SaidOnce(list []string) []string {
	var out []string
	for i, s := range list {
		said := false
		for k, other := range list {
			said = said || k != i && (other == s && k < i || strings.HasPrefix(other, s+"; "))
		}
		if !said {
			out = append(out, s)
		}
	}
	return out
}

// Staleness says how old a node's knowledge is.
func Staleness(c *api.Cluster) string {
	who := cmp.Or(c.LocalNode, "this node")
	if c.AgeSeconds == nil {
		return who + " has not heard a leader since its daemon started"
	}
	return fmt.Sprintf("%s has not heard a leader for %s", who, console.Seconds(*c.AgeSeconds))
}

// DeadmanGone returns the node's report that its daemon cannot reach the deadman, or nil.
func DeadmanGone(st *api.Status, node string) *api.Problem {
	if i := slices.IndexFunc(st.Concerns, func(p api.Problem) bool { return p.Code == health.DeadmanGone && p.Node == node }); i >= 0 {
		return &st.Concerns[i]
	}
	return nil
}
