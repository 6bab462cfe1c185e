package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A condition bars a node only while it fails there, and leaves no mark. A running group moves only to a node that
// fails a strict subset of the conditions that its own node fails. So one that fails everywhere does not disable the
// others, and the group cannot go back and forth between nodes that fail different ones. A group that must be placed
// anyway takes the node that fails the fewest, unless a condition is required.
//
// Such a move is an ordinary release followed by an ordinary start, which state.Apply refuses until the release is in
// the log. So a wrong report can cost a move, but cannot give a group to two nodes.

// checks answers the plan's questions about conditions.
type checks struct {
	m *model
	// hasty means that no start waits for a report, because the plan only predicts where groups will go.
	hasty bool
	// insist names conditions that bar a node as if they were required, but only where they are known to fail.
	insist map[string]bool
}

// An outcome is what the plan assumes about a condition on a node. Its value is how much it counts against the node.
type outcome int

const (
	passes outcome = iota
	pending
	fails
)

// A finding is the outcome of one condition on one node.
type finding struct {
	state.ConditionResult
	outcome   outcome
	condition *cluster.Condition
	group     *group // a group that has the condition
	node      string
}

// String returns text such as "gateway has failed on node2 since 2026-01-05T10:02:11Z (no answer)".
func (f finding) String() string {
	name := f.condition.Name
	switch {
	case f.outcome == pending && f.condition.Reported():
		return f.node + " has not reported " + name + " yet"
	case f.outcome == pending:
		return "group " + f.condition.Group + " is not online on " + f.node + " yet"
	}
	s := name + " fails on " + f.node
	if !f.Since.IsZero() {
		s = name + " has failed on " + f.node + " since " + f.Since.UTC().Format(time.RFC3339)
	}
	if f.Sentence != "" {
		s += " (" + f.Sentence + ")"
	}
	return s
}

func (f finding) obstacle() (obstacle, *group) {
	return obstacle{bar: barCondition, other: f.String(), condition: f.condition}, f.group
}

// sharedWith reports whether f is a failure that is also among the findings of another node.
func (f finding) sharedWith(others []finding) bool {
	return f.outcome == fails && slices.ContainsFunc(others, func(o finding) bool { return o.condition == f.condition && o.outcome == fails })
}

// betterThan returns a situation that admits only nodes which do strictly better than one with these findings.
func (s situation) betterThan(found []finding) situation {
	if len(found) > 0 {
		s.picky, s.than, s.tolerates = true, found, against(found)-1
	}
	return s
}

// index gives each exclusive group its conditions.
func (c *checks) index() {
	m := c.m
	if len(m.def.Conditions) == 0 {
		return
	}
	byName := make(map[string]*cluster.Condition, len(m.def.Conditions))
	for i := range m.def.Conditions {
		byName[m.def.Conditions[i].Name] = &m.def.Conditions[i]
	}
	for i := range m.groups {
		g := &m.groups[i]
		for _, name := range g.def.Conditions {
			d := byName[name]
			if d == nil || g.def.Concurrent() {
				continue
			}
			g.conditions = append(g.conditions, d)
			if at, ok := m.grpIdx[d.Group]; ok {
				m.groups[at].followers = append(m.groups[at].followers, i)
				if d.Required {
					m.groups[at].requirers, g.requires = append(m.groups[at].requirers, i), append(g.requires, at)
				}
			}
		}
		g.retries = g.retries || reopens(m.v, g.def, g.st, g.conditions)
	}
}

// look returns the outcome of a condition on a node. For one that names a group it anticipates the plan, so that the
// followers stop before that group and start after it.
func (c *checks) look(g *group, d *cluster.Condition, k int) finding {
	m := c.m
	f := finding{outcome: fails, condition: d, group: g, node: m.nodes[k].name}
	var known bool
	switch f.ConditionResult, known = m.v.ConditionOn(d, f.node); {
	case !known:
		f.outcome = pending
	case f.Passing:
		f.outcome = passes
	}
	at, ok := m.grpIdx[d.Group]
	if !ok {
		return f
	}
	named := &m.groups[at]
	r := slices.Index(named.list, k)
	if r < 0 || named.insts == nil || !m.nodes[k].st.Alive() {
		return f
	}
	if named.paused && m.runs(named, r, named.insts[r]) && !m.v.Instance(d.Group, f.node).Failed {
		f.outcome = passes
	}
	switch inst := named.insts[r]; {
	case f.outcome != fails && named.leaves != nil && named.leaves[r].cause != "":
		f.outcome, f.Sentence = fails, "group "+d.Group+" is being stopped"
	case inst != nil && inst.Again != nil && !inst.Again.At.IsZero(): // a retry is not worth waiting for
		f.outcome, f.Sentence = fails, "group "+d.Group+" has failed"
	case f.outcome == fails && m.concurrentBar(named, r) == "" && m.ready(named):
		f.outcome = pending
	}
	return f
}

// findings lists the members' conditions that do not pass on the node, failures first.
func (c *checks) findings(members []int, k int) []finding {
	var out []finding
	for _, i := range members {
		g := &c.m.groups[i]
		for _, d := range g.conditions {
			if f := c.look(g, d, k); f.outcome != passes && !slices.ContainsFunc(out, func(o finding) bool { return o.condition == d }) {
				out = append(out, f)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b finding) int { return int(b.outcome - a.outcome) })
	return out
}

// against sums up what counts against a node.
func against(found []finding) (sum int) {
	for _, f := range found {
		sum += int(f.outcome)
	}
	return sum
}

// obstacle returns the condition that keeps the members from the node, if there is one.
func (c *checks) obstacle(members []int, k int, s situation) (obstacle, *group) {
	found := c.findings(members, k)
	for _, f := range found {
		if s.than != nil && !f.sharedWith(s.than) {
			return f.obstacle()
		}
	}
	tooMany := (s.picky || s.fallback) && against(found) > s.tolerates
	for _, f := range found {
		if tooMany || f.condition.Required || f.outcome == fails && c.insist[f.condition.Name] {
			return f.obstacle()
		}
	}
	return obstacle{}, nil
}

// levels lists the values of situation.tolerates with which to look for a node, the strictest first.
func (c *checks) levels(members, nodes []int) []int {
	if !c.any(members) {
		return nil
	}
	var out []int
	for _, k := range nodes {
		out = append(out, against(c.findings(members, k)))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (c *checks) any(members []int) bool {
	return slices.ContainsFunc(members, func(i int) bool { return len(c.m.groups[i].conditions) > 0 })
}

// within reports whether a period is still running, and asks for a new plan at its end. Clocks differ and can be set,
// so a period that seems to begin far in the future is treated as over.
func (c *checks) within(from time.Time, period time.Duration) bool {
	if period == 0 || !c.m.now.Before(from.Add(period)) || c.m.now.Before(from.Add(-period)) {
		return false
	}
	c.m.wake(from.Add(period))
	return true
}

// stopRequired makes the groups leave whose required condition fails where they run.
func (c *checks) stopRequired() {
	m := c.m
	for i := range m.groups {
		g := &m.groups[i]
		if len(g.conditions) == 0 || g.st.Suspended || g.leave.cause != "" || g.status != online && g.status != acquiring {
			continue
		}
		for _, f := range c.findings([]int{i}, g.holder) {
			if f.outcome != fails || !f.condition.Required {
				continue
			}
			elsewhere := slices.ContainsFunc(g.list, func(k int) bool { return m.nodes[k].bar == barNone && c.look(g, f.condition, k).outcome == passes })
			if !elsewhere || !c.within(f.Since, holdoffPeriod(f.condition)) {
				g.leave = leaving{cause: state.CauseCondition, to: -1, why: f.String()}
				break
			}
		}
	}
}

// escape looks for a node for running members whose condition fails. failing is false if none does.
func (c *checks) escape(members []int, lead *group, at int) (to choice, why string, failing bool) {
	m := c.m
	found := slices.DeleteFunc(c.findings(members, at), func(f finding) bool { return f.outcome != fails })
	if len(found) == 0 {
		return to, "", false
	}
	to = m.choose(members, intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, displace: true, than: found, optional: true}, at)
	if to.node < 0 {
		m.note(found[0].group, "it stays on "+found[0].node+" although "+found[0].String()+", because "+to.why)
		return to, "", true
	}
	remaining := c.findings(members, to.node)
	found = slices.DeleteFunc(found, func(f finding) bool { return f.sharedWith(remaining) })
	for _, f := range found {
		if !c.within(holdoffOfMove(f.condition, f.Since, c.look(f.group, f.condition, to.node).Since)) {
			return to, f.String(), true
		}
	}
	m.note(found[0].group, found[0].String()+"; it moves to "+m.nodes[to.node].name+" in a moment, unless the condition fails there too")
	return choice{node: -1}, "", true
}

// objection returns why the members do not go to a node that the operator asked for at a log index. A node that does
// not pass is accepted only if no node does better, and nothing has begun to fail since the request.
func (c *checks) objection(members []int, k int, asked uint64) (obstacle, *group) {
	m := c.m
	found := c.findings(members, k)
	if len(found) == 0 {
		return obstacle{}, nil
	}
	of, better := found[0].group, situation{leaving: -1, displace: true}.betterThan(found)
	for _, other := range of.list {
		there := c.findings(members, other)
		if b, _ := m.obstacle(members, other, better); b.bar == barNone && (other == of.holder || !avoids(m, members, other)) {
			return c.obstacle(members, k, situation{picky: true, than: there})
		}
		if slices.ContainsFunc(there, func(f finding) bool { return f.outcome == fails && f.Index > asked }) {
			return found[0].obstacle()
		}
	}
	return obstacle{}, nil
}

// passedSince reports whether one of the members' conditions has begun to pass on the node after a log index.
func (c *checks) passedSince(members []int, k int, index uint64) bool {
	return slices.ContainsFunc(members, func(i int) bool {
		g := &c.m.groups[i]
		return slices.ContainsFunc(g.conditions, func(d *cluster.Condition) bool { return c.look(g, d, k).Index > index })
	})
}

// awaited returns what the start of the members on the chosen node waits for, or "" if it need not wait. It waits for
// a group that it follows there, and for news that could still change the choice.
func (c *checks) awaited(members []int, in intent, chosen int) string {
	m := c.m
	if c.hasty || !c.any(members) {
		return ""
	}
	if f, ok := c.coming(members, chosen); ok {
		return "it waits, because " + f.String()
	}
	here := c.findings(members, chosen)
	s := situation{leaving: -1, displace: in.displace}
	nodes, _ := m.candidates(members, &in, &s)
	switch {
	case len(here) == 0 && !s.startup: // only the startup policy is worth a wait for an earlier node
		return ""
	case len(here) == 0:
		nodes = nodes[:slices.Index(nodes, chosen)+1]
	case s.startup && in.fallover != cluster.FalloverBringOffline: // see leavesHome
		nodes = in.lead.list
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(k int) bool {
		o, _ := m.obstacle(members, k, s)
		return o.bar != barNone && o.bar != barCondition
	})
	if len(nodes) < 2 {
		return ""
	}
	for _, k := range nodes {
		for _, f := range c.findings(members, k) {
			if f.outcome == pending && c.expected(f, s.startup) {
				return "it waits, because " + f.String()
			}
		}
	}
	return ""
}

// expected reports whether a pending outcome is still worth waiting for. A group may take minutes to start, so a
// takeover does not wait for that on a node that it has not chosen.
func (c *checks) expected(f finding, startup bool) bool {
	if !f.condition.Reported() {
		return startup
	}
	return c.within(holdoffOfFirstReport(c.m.v, f.condition, f.node))
}

// coming returns a condition of the members whose group is about to be online on the node.
func (c *checks) coming(members []int, k int) (finding, bool) {
	for _, f := range c.findings(members, k) {
		if f.outcome == pending && !f.condition.Reported() {
			return f, true
		}
	}
	return finding{}, false
}

// dragFollowers stops the groups that require an instance which is about to stop.
func (c *checks) dragFollowers(named *group) (changed bool) {
	for _, i := range named.followers {
		g := &c.m.groups[i]
		if g.holder < 0 || g.leave.cause != "" {
			continue
		}
		for _, f := range c.findings([]int{i}, g.holder) {
			if f.outcome == fails && f.condition.Required && f.condition.Group == named.def.Name {
				changed = c.m.drag(g, state.CauseCondition, "", f.String()) || changed
			}
		}
	}
	return changed
}

// outstays returns a follower that requires the named group on the node and that the cluster cannot stop there, with
// its state and the command that gives it back to the cluster. It may still use what the named group provides.
func (c *checks) outstays(named *group, k int) (name, why string) {
	for _, i := range named.requirers {
		g := &c.m.groups[i]
		if g.holder != k || !g.inst.Held {
			continue
		}
		switch name = g.def.Name; {
		case g.st.Suspended:
			return name, "is suspended; first run clmgr resume resource_group " + name
		case g.status == stuck:
			return name, "could not be stopped; repair it, then run clmgr clear resource_group " + name
		case g.status == unmanaged:
			return name, "is UNMANAGED; first run clmgr manage resource_group " + name
		}
	}
	return "", ""
}

// leavesFirst returns a follower for which the named group's stop on the node waits. The reset of a node does not wait
// for one that cannot be stopped, because the reset is what stops it.
func (c *checks) leavesFirst(named *group, k int) string {
	if name, why := c.outstays(named, k); name != "" && !c.m.nodes[k].evac {
		return name + ", which " + why
	}
	for _, i := range named.followers {
		g := &c.m.groups[i]
		if g.holder == k && c.m.isActive(g) && c.m.isStopping(g) && !slices.Contains(stoppedWith(c.m, g), named.index) {
			return g.def.Name
		}
	}
	return ""
}

// judge amends the verdict on a node that could take the group if it had no conditions.
func (c *checks) judge(g *group, k int, v *NodeVerdict) {
	found := c.findings([]int{g.index}, k)
	for _, f := range found {
		if f.outcome == fails && g.status == online && c.look(g, f.condition, g.holder).outcome == passes {
			v.Can, v.Reason = false, f.String()+"; it would go there only as a last resort"
			return
		}
	}
	if len(found) > 0 {
		v.Reason = "only if no node passes more of its conditions: " + found[0].String()
	}
}

// words ends the reason for choosing a node, if conditions have had a say.
func (c *checks) words(members []int, lead *group, chosen int) string {
	if found := c.findings(members, chosen); len(found) > 0 {
		return ", although " + found[0].String()
	}
	for _, k := range lead.list[:max(slices.Index(lead.list, chosen), 0)] {
		if c.m.nodes[k].bar == barNone && len(c.findings(members, k)) > 0 {
			return ", and passes its conditions"
		}
	}
	return ""
}
