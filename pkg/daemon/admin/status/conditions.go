package status

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// reportPatience is how long a first report may take, in addition to two intervals of its condition.
const reportPatience = 5 * time.Second

// A check is one condition on one boot of a node.
type check struct {
	condition, node string
	incarnation     uint64
}

// missingReports remembers since when each missing report has been missing, which the log does not record.
type missingReports struct {
	mu    sync.Mutex
	index uint64
	since map[check]time.Time
}

// of returns the missing reports of the newest view seen. The caller must not change them.
func (m *missingReports) of(view *state.State, now time.Time) map[check]time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.since != nil && view.Index <= m.index {
		return m.since
	}
	next := map[check]time.Time{}
	for i := range view.Definition.ResourceGroups {
		for _, c := range unreported(view, &view.Definition.ResourceGroups[i]) {
			if next[c] = m.since[c]; next[c].IsZero() {
				next[c] = now
			}
		}
	}
	m.index, m.since = view.Index, next
	return next
}

// unreported lists the checks of a group whose nodes answer but have not reported them.
func unreported(view *state.State, g *cluster.ResourceGroup) []check {
	var out []check
	for _, name := range g.Conditions {
		c := view.Definition.Condition(name)
		for _, node := range g.Nodes {
			if n := view.Node(node); c != nil && c.Reported() && n.Alive() && !n.Pauses(c) {
				if _, ok := view.ConditionOn(c, node); !ok {
					out = append(out, check{name, node, n.Incarnation})
				}
			}
		}
	}
	return out
}

// conditions returns each condition with its state on the nodes of its groups.
func conditions(view *state.State, missing map[check]time.Time, now time.Time) []api.Condition {
	d := view.Definition
	groups := map[string][]*cluster.ResourceGroup{}
	for i := range d.ResourceGroups {
		for _, name := range d.ResourceGroups[i].Conditions {
			groups[name] = append(groups[name], &d.ResourceGroups[i])
		}
	}
	var out []api.Condition
	for i := range d.Conditions {
		def := &d.Conditions[i]
		c := api.Condition{Name: def.Name, Required: def.Required, IntervalSeconds: def.Every().Seconds()}
		c.Kind, c.Checks = kindOf(def)
		for _, g := range groups[def.Name] {
			c.Groups = append(c.Groups, g.Name)
		}
		for k := range d.Nodes {
			node := d.Nodes[k].Name
			if slices.ContainsFunc(groups[def.Name], func(g *cluster.ResourceGroup) bool { return g.Has(node) }) {
				c.Nodes = append(c.Nodes, conditionResult(view, def, node, missing, now))
			}
		}
		out = append(out, c)
	}
	return out
}

// kindOf leaves out a script's arguments, because they may hold a password.
func kindOf(c *cluster.Condition) (kind string, checks []string) {
	switch {
	case c.Group != "":
		return api.ConditionGroup, []string{c.Group}
	case c.StandbyOf != "":
		return api.ConditionStandby, []string{c.StandbyOf}
	case c.Script != "":
		return api.ConditionScript, []string{shellscript.Subject(slices.Concat([]string{c.Script}, c.Args))}
	case len(c.Ping) > 0:
		return api.ConditionPing, c.Ping
	case c.Port != 0:
		return api.ConditionPort, []string{c.Endpoint().String()}
	case c.URL != "":
		return api.ConditionURL, []string{c.Endpoint().String()}
	}
	return api.ConditionProcess, c.Processes
}

func conditionResult(view *state.State, c *cluster.Condition, node string, missing map[check]time.Time, now time.Time) api.ConditionResult {
	out := api.ConditionResult{Node: node, State: api.ConditionUnknown}
	n := view.Node(node)
	switch r, ok := view.ConditionOn(c, node); {
	case ok && r.Passing:
		out.State, out.Since = api.ConditionPasses, unset.TimeOrNil(r.Since)
	case ok:
		out.State, out.Since, out.Reason = api.ConditionFails, unset.TimeOrNil(r.Since), r.Sentence
	case n == nil || n.Incarnation == 0:
		out.Reason = node + " has not joined the cluster"
	case !n.Alive():
		out.Reason = node + " does not answer"
	case n.Pauses(c):
		out.Reason = "it is not checked while the cluster services of " + node + " are stopped"
	case !c.Reported():
		out.Reason = "group " + c.Group + " has not finished its start on " + node
	default:
		out.Since, out.Reason = unset.TimeOrNil(missing[check{c.Name, node, n.Incarnation}]), node+" has not reported its first check"
		out.Awaited = out.Since == nil || now.Sub(*out.Since) < 2*max(c.Every(), c.Limit())+reportPatience
	}
	return out
}

// awaitReports shows a group whose start waits for first reports as queued, and not as lost. It reports whether any
// node that could take a group is still expected to report.
func awaitReports(s *api.Status) (awaited bool) {
	for i := range s.Conditions {
		c := &s.Conditions[i]
		for _, r := range c.Nodes {
			if !r.Awaited || s.Node(r.Node).State != api.NodeNormal {
				continue
			}
			awaited = true
			for _, name := range c.Groups {
				g := s.Group(name)
				nowhere := !slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State != api.GroupOffline })
				if nowhere && g.Wanted == api.GroupOnline && !g.Suspended && g.Queued == nil && g.On(r.Node) != nil {
					g.Why, g.Queued = "", &api.PendingStep{Op: "acquire", Group: name, Node: r.Node, Since: r.Since,
						Reason: "waiting for the first check of condition " + c.Name + " on " + r.Node}
				}
			}
		}
	}
	return awaited
}

// apartFrom lists the groups that should not share a node with this one.
func apartFrom(d *cluster.Definition, group string) []string {
	var out []string
	for i := range d.Dependencies {
		if pair := d.Dependencies[i].Apart; slices.Contains(pair, group) {
			out = append(out, slices.DeleteFunc(slices.Clone(pair), func(g string) bool { return g == group })...)
		}
	}
	return out
}

// failedCondition describes the first of a group's conditions that fails on a node and is wanted, or returns "".
func failedCondition(view *state.State, g *cluster.ResourceGroup, node string, wanted func(*cluster.Condition) bool) string {
	for _, name := range g.Conditions {
		if c := view.Definition.Condition(name); c != nil && wanted(c) {
			if r, ok := view.ConditionOn(c, node); ok && !r.Passing {
				return "condition " + name + " failed on " + node
			}
		}
	}
	return ""
}

// ofService reports whether a condition's failure means that clients are not served. A ping's target may merely have
// stopped answering pings.
func ofService(c *cluster.Condition) bool { return len(c.Ping) == 0 }

func isRequired(c *cluster.Condition) bool { return c.Required }
