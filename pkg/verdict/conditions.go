package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// moveGrace is how long a group may take to leave a node where a condition fails, in addition to two intervals.
const moveGrace = 5 * time.Second

// groupBarred reports a group that is offline because a required condition passes on none of its running nodes.
func groupBarred(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if serves(g) || g.Forecast != "" {
			return
		}
		if c, nodes := Bars(j.st, g); c != nil {
			j.add(api.Problem{Object: g.Name, What: fmt.Sprintf("%s is offline, because its required condition %s passes on no node", g.Name, c.Name),
				Why: reasons(c, nodes), Since: latest(c, nodes),
				Advice: repair(c, "one of its nodes") + "; the group then starts by itself. To see the condition", Command: query(c)})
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
		p := api.Problem{Object: c.Name, Why: reasons(c, failing), Since: latest(c, holders),
			Advice: repair(c, join(failing)) + ". To see the condition", Command: query(c)}
		runs := fmt.Sprintf("condition %s fails on %s, where %s %s", c.Name, join(holders), some(names), verb(names, "run"))
		switch {
		case leaving:
			p.Severity, p.What = api.SeverityWarning, runs+"; a move follows unless it fails on the other nodes too"
		case failsOnAll(c, nodes):
			p.What = fmt.Sprintf("condition %s fails on every running node, so %s %s on %s", c.Name, some(names), verb(names, "stay"), join(holders))
		default:
			p.What = runs
			p.Advice, p.Command = repair(c, join(failing))+". To see why the group does not move", "clmgr explain "+names[0]
		}
		switch {
		case c.Kind == api.ConditionPing:
			p.Severity = api.SeverityWarning
		case !leaving:
			p.What += "; the service is probably down"
		}
		j.addCondition(p, names, failing)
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
		groups = slices.DeleteFunc(groups, func(g *api.Group) bool { bar, _ := Bars(j.st, g); return bar == c && !serves(g) })
		if nodes, names := j.among(groups, c.Where(api.ConditionFails)); len(nodes) > 0 {
			p := api.Problem{Object: c.Name, Why: reasons(c, nodes), Since: latest(c, nodes),
				What:   fmt.Sprintf("condition %s fails on %s, so %s cannot move there", c.Name, join(nodes), some(names)),
				Advice: repair(c, join(nodes)) + "; the cluster notices that by itself. To see the condition", Command: query(c)}
			if Selects(c) {
				p.Code, p.Severity, p.Advice = "condition_selects", api.SeverityInfo, "No repair is needed if the script is meant to pick one node, such as the leader of a database. To see the condition"
			}
			j.addCondition(p, names, nodes)
		}
	})
}

// onlyStandbyFails reports whether a warning about a condition already says that a group has lost its only standby.
func (j *judge) onlyStandbyFails(g *api.Group) bool {
	return len(g.Nodes) == 2 && slices.ContainsFunc(j.also[subject{aGroup, g.Name}], func(p api.Problem) bool {
		return p.Code == "condition_failed" && p.Command == g.NoTakeover.Command
	})
}

// Selects reports whether a condition may be meant to fail on standbys. That is so for a required script which passes
// somewhere, such as one that asks whether the node has a database's leader.
func Selects(c *api.Condition) bool {
	return c.Required && c.Kind == api.ConditionScript && len(c.Where(api.ConditionPasses)) > 0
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
			j.addCondition(api.Problem{Code: "condition_awaited", Severity: api.SeverityInfo, Object: c.Name,
				What:   fmt.Sprintf("condition %s is being checked for the first time on %s", c.Name, join(nodes)),
				Advice: "Wait for the result", Command: query(c)}, names, nodes)
			return
		}
		j.addCondition(api.Problem{Object: c.Name, What: fmt.Sprintf("it is not known whether condition %s passes on %s", c.Name, join(late)),
			Why: "no check has been reported, so a failure there would not be noticed", Since: latest(c, late),
			Advice: "Look for the cause in the daemon's log on " + join(late), Command: "clmgr view log clstrmgr.debug"}, names, late)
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
				p := api.Problem{Code: j.rule.code, Severity: j.rule.severity, Class: aGroup, Object: g.Name, Group: g.Name, Node: on[0],
					What:   fmt.Sprintf("%s and %s should run apart, but both run on %s", first.Name, g.Name, on[0]),
					Why:    "a failure of " + on[0] + " would stop both at once" + j.unavailable(union(slices.Clone(first.Nodes), g.Nodes...)),
					Advice: "The cluster separates them when another node can take one. To see what each node lacks", Command: "clmgr explain " + g.Name}
				j.add(p)
				j.alsoAbout(aGroup, first.Name, p)
			}
		}
	}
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
		if j.told(aCondition, c.Name) {
			continue
		}
		var groups []*api.Group
		for _, name := range c.Groups {
			if g := j.st.Group(name); g != nil && (g.Wanted != api.GroupOffline || serves(g)) {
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
func (j *judge) addCondition(p api.Problem, groups, nodes []string) {
	if len(groups) == 1 {
		p.Group = groups[0]
	}
	if len(nodes) == 1 {
		p.Node = nodes[0]
	}
	j.add(p)
	p = j.found[len(j.found)-1]
	for _, name := range groups {
		j.alsoAbout(aGroup, name, p)
	}
	for _, name := range nodes {
		j.alsoAbout(aNode, name, p)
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
	case api.ConditionGroup:
		return "Get " + join(c.Checks) + " to run on " + where + " (clmgr online resource_group " + strings.Join(c.Checks, ",") + ")"
	}
	return "Make " + join(c.Checks) + " succeed on " + where
}

func query(c *api.Condition) string { return "clmgr query condition " + c.Name }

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
