package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// moveGrace is how long a group may take to leave a node where a condition fails, in addition to two intervals.
const moveGrace = 5 * time.Second

// groupBarred reports a group that is offline because a required condition passes on none of its running nodes.
func groupBarred(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if runs(g) || g.Forecast != "" {
			return
		}
		if c, nodes := Bars(j.st, g); c != nil {
			j.add(problem.GroupBarred.About(g.Name).With("condition", c.Name).With("repair", repair(c, "one of its nodes")).
				Because(reasons(c, nodes))).Since = latest(c, nodes)
		}
	})
}

// Bars returns a required condition of a group that fails on all of the group's running nodes, and those nodes.
func Bars(st *api.Status, g *api.Group) (*api.Condition, []string) {
	up := running(st, g.Nodes)
	if len(up) == 0 {
		return nil, nil
	}
	for _, c := range st.Failing(g, up[0]) {
		if c.Required && failsOnAll(c, up) {
			return c, up
		}
	}
	return nil, nil
}

// conditionUnmet reports a condition that fails where one of its groups runs. The group is ONLINE, but its service is
// probably down. That is only a warning if the group is about to move, or for a ping, whose target may merely have
// stopped answering pings.
func conditionUnmet(j *judge) {
	j.eachCondition(func(c *api.Condition, groups []*api.Group) {
		var names, holders, nodes []string
		leaving := true
		for _, g := range groups {
			for _, node := range g.OnlineOn() {
				if failsOnAll(c, []string{node}) {
					names, holders, nodes = append(names, g.Name), union(holders, node), union(nodes, running(j.st, g.Nodes)...)
					leaving = leaving && j.aboutToLeave(g, c, node)
				}
			}
		}
		if len(names) == 0 {
			return
		}
		failing := union(slices.Clone(holders), slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return !failsOnAll(c, []string{n}) })...)
		kind, mild := problem.ConditionUnmet, problem.ConditionUnmetMildly
		failure := fmt.Sprintf("condition %s fails on %s, where %s %s", c.Name, join(holders), Some(names), verb(names, "run"))
		switch {
		case leaving:
			failure += "; a move follows unless it fails on the other nodes too"
		case failsOnAll(c, nodes):
			failure = fmt.Sprintf("condition %s fails on every running node, so %s %s on %s", c.Name, Some(names), verb(names, "stay"), join(holders))
		default:
			kind, mild = problem.ConditionUnmetStays, problem.ConditionUnmetMildlyStays
		}
		if leaving || c.Kind == api.ConditionPing {
			kind = mild
		}
		j.addCondition(kind.About(c.Name).Because(reasons(c, failing)).With("failure", failure).With("first", names[0]).
			With("repair", repair(c, join(failing))), latest(c, holders), names, failing)
	})
}

// aboutToLeave reports whether a failure is new, and another node passes that condition and fails none that
// the holder passes.
func (j *judge) aboutToLeave(g *api.Group, c *api.Condition, holder string) bool {
	since := c.On(holder).Since
	if g.Suspended || since == nil || j.st.Time.Sub(*since).Seconds() > 2*c.IntervalSeconds+moveGrace.Seconds() {
		return false
	}
	here := j.st.Failing(g, holder)
	return slices.ContainsFunc(running(j.st, g.Nodes), func(node string) bool {
		return !slices.ContainsFunc(j.st.Failing(g, node), func(o *api.Condition) bool { return o == c || o.Required || !slices.Contains(here, o) })
	})
}

// conditionFailed reports the failures on standbys.
func conditionFailed(j *judge) {
	j.eachCondition(func(c *api.Condition, groups []*api.Group) {
		groups = slices.DeleteFunc(groups, func(g *api.Group) bool { bar, _ := Bars(j.st, g); return bar == c && !runs(g) })
		// The copies have their own problems, and the primary's node fails on any good day.
		if nodes, names := j.among(groups, c.Where(api.ConditionFails)); len(nodes) > 0 && c.Kind != api.ConditionStandby {
			kind := problem.ConditionFailed
			if Selects(c) {
				kind = problem.ConditionSelects
			}
			j.addCondition(kind.About(c.Name).Because(reasons(c, nodes)).With("repair", repair(c, join(nodes))), latest(c, nodes), names, nodes)
		}
	})
}

// onlyStandbyFails reports whether a warning about a condition already says that a group has lost its only standby.
func (j *judge) onlyStandbyFails(g *api.Group) bool {
	return len(g.Nodes) == 2 && slices.ContainsFunc(j.also[subject{aGroup, g.Name}], func(p api.Problem) bool {
		return p.Code == problem.ConditionFailed.Code && hinders(g, aCondition, p.Object)
	})
}

// Selects reports whether a condition may be meant to fail on standbys. That is so for a required script or URL which
// passes somewhere, such as one that asks whether the node has a database's leader.
func Selects(c *api.Condition) bool {
	asks := c.Kind == api.ConditionScript || c.Kind == api.ConditionURL
	return (c.Required && asks || c.Kind == api.ConditionStandby) && len(c.Where(api.ConditionPasses)) > 0
}

// conditionUnknown reports the checks that running nodes do not report. A group that is starting has its own notice.
func conditionUnknown(j *judge) {
	j.eachCondition(func(c *api.Condition, groups []*api.Group) {
		nodes, names := j.among(groups, c.Where(api.ConditionUnknown))
		if len(nodes) == 0 || c.Kind == api.ConditionGroup {
			return
		}
		late := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return c.On(node).Awaited })
		if len(late) == 0 {
			j.addCondition(problem.ConditionAwaited.About(c.Name), nil, names, nodes)
			return
		}
		j.addCondition(problem.ConditionUnknown.About(c.Name), latest(c, late), names, late)
	})
}

// groupsTogether reports groups that should be apart: one crash would now take both.
func groupsTogether(j *judge) {
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		for k := range j.st.Groups[:i] {
			first := &j.st.Groups[k]
			if !slices.Contains(g.ApartFrom, first.Name) {
				continue
			}
			if on := g.OnlineOn(); len(on) == 1 && slices.Equal(on, first.OnlineOn()) {
				unavailable := j.unavailable(union(slices.Clone(first.Nodes), g.Nodes...))
				c := problem.GroupsTogether.About(g.Name).On(on[0]).With("other", first.Name).With("unavailable", unavailable)
				if placed := placedOn(on[0], first, g); placed != "" && unavailable == "" {
					c = c.OfKind(problem.GroupsPlacedTogether).With("placed", placed)
				}
				j.alsoAbout(aGroup, first.Name, *j.add(c))
			}
		}
	}
}

// groupsBoundApart reports groups that shared a node before a dependency forbade it.
func groupsBoundApart(j *judge) {
	for _, d := range j.st.Dependencies {
		if d.Kind != api.OnOtherNodes {
			continue
		}
		first := map[string]string{} // by node
		for _, name := range d.Groups {
			g := j.st.Group(name)
			if g == nil {
				continue
			}
			for _, node := range g.OnlineOn() {
				if first[node] == "" {
					first[node] = name
				} else if !j.reported(aGroup, name) {
					j.alsoAbout(aGroup, first[node], *j.add(problem.GroupsBoundApart.About(name).On(node).With("other", first[node]).With("unavailable", "")))
				}
			}
		}
	}
}

// placedOn lists those of the groups that an operator has moved to the node, as a command takes them.
func placedOn(node string, groups ...*api.Group) string {
	var names []string
	for _, g := range groups {
		if g.Override != nil && g.Override.Node == node {
			names = append(names, g.Name)
		}
	}
	return strings.Join(names, ",")
}

// unavailable returns a clause that names those of the nodes that do not run, or "" if all do.
func (j *judge) unavailable(nodes []string) string {
	up := running(j.st, nodes)
	away := slices.DeleteFunc(nodes, func(node string) bool { return slices.Contains(up, node) })
	if len(away) == 0 {
		return ""
	}
	return ", and " + join(away) + are(away) + " not available"
}

// eachCondition calls f for each condition that no earlier rule has reported, with those of its groups that should run.
func (j *judge) eachCondition(f func(c *api.Condition, groups []*api.Group)) {
	for i := range j.st.Conditions {
		c := &j.st.Conditions[i]
		if j.reported(aCondition, c.Name) {
			continue
		}
		var groups []*api.Group
		for _, name := range c.Groups {
			if g := j.st.Group(name); g != nil && (g.Wanted != api.GroupOffline || runs(g)) {
				groups = append(groups, g)
			}
		}
		f(c, groups)
	}
}

// among returns those candidates that run and belong to one of the groups, and the names of these groups.
func (j *judge) among(groups []*api.Group, candidates []string) (nodes, names []string) {
	for _, node := range running(j.st, candidates) {
		for _, g := range groups {
			if g.On(node) != nil {
				nodes, names = union(nodes, node), union(names, g.Name)
			}
		}
	}
	return nodes, names
}

// addCondition records one problem for a condition, and lets About find it under its groups and nodes.
func (j *judge) addCondition(c problem.Cause, since *time.Time, groups, nodes []string) {
	p := j.add(c.With("nodes", join(nodes)).With("groups", Some(groups)))
	p.Since = since
	if len(groups) == 1 {
		p.Group = groups[0]
	}
	if len(nodes) == 1 {
		p.Node = nodes[0]
	}
	for _, name := range groups {
		j.alsoAbout(aGroup, name, *p)
	}
	for _, name := range nodes {
		j.alsoAbout(aNode, name, *p)
	}
}

// running returns those of the nodes whose cluster services run.
func running(st *api.Status, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		n := st.Node(name)
		return n == nil || n.State != api.NodeNormal
	})
}

func failsOnAll(c *api.Condition, nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool {
		r := c.On(node)
		return r == nil || r.State != api.ConditionFails
	})
}

// reasons says why a condition fails on the nodes. A reason that several share is given once.
func reasons(c *api.Condition, nodes []string) string {
	var all, out []string
	where := map[string][]string{}
	for _, node := range nodes {
		if why := c.On(node).Reason; why != "" {
			all, where[why] = union(all, why), append(where[why], node)
		}
	}
	for _, why := range all {
		out = append(out, "on "+join(where[why])+": "+why)
	}
	return strings.Join(out, "; ")
}

// latest returns when the condition last changed on one of the nodes, or nil if that is not known.
func latest(c *api.Condition, nodes []string) (last *time.Time) {
	for _, node := range nodes {
		if t := c.On(node).Since; t != nil && (last == nil || t.After(*last)) {
			last = t
		}
	}
	return last
}

// repair says what would make a condition pass.
func repair(c *api.Condition, where string) string {
	switch c.Kind {
	case api.ConditionProcess:
		return "Start " + join(c.Checks) + " on " + where
	case api.ConditionPing:
		return "Make " + strings.Join(c.Checks, " or ") + " reachable from " + where
	case api.ConditionPort, api.ConditionURL:
		return "Make " + join(c.Checks) + " answer on " + where
	case api.ConditionStandby:
		return "Get " + join(c.Checks) + " or its standby to run on " + where
	case api.ConditionGroup:
		return "Get " + join(c.Checks) + " to run on " + where + " (clmgr online resource_group " + strings.Join(c.Checks, ",") + ")"
	}
	if slices.ContainsFunc(c.Checks, shellwords.IsShell) {
		return "Make the command of condition " + c.Name + " succeed on " + where
	}
	return "Make " + join(c.Checks) + " succeed on " + where
}

// union appends the names that the list does not have yet.
func union(list []string, names ...string) []string {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// verb makes a verb agree with its subjects.
func verb(subjects []string, stem string) string {
	if len(subjects) == 1 {
		return stem + "s"
	}
	return stem
}
