package scheduler

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// An Admission is the answer to an operator's request before it is proposed.
type Admission struct {
	// Refused gives the subject and cause of a refusal in one sentence. It is empty if the request may be proposed.
	Refused string
	// Already means that the requested state already holds, so the request succeeds without any action.
	Already bool
}

func refused(parts ...string) Admission {
	return Admission{Refused: strings.Join(parts, "")}
}

// Admit decides whether an operator's request makes sense in the state. Requests of other kinds are admitted, and Apply
// judges them. among lists the groups of a request that names several; those requested before this one count as in
// progress.
func Admit(v *state.State, c *state.Command, now time.Time, among ...string) Admission {
	if v == nil || v.Definition == nil {
		return refused("there is no cluster yet")
	}
	if why := Unshields(v, c, true); why != "" { // the caller knows whether it is forced
		return Admission{Refused: why}
	}
	m := newModel(v, now)
	m.among = among
	m.mustLeave()
	m.occupy()
	switch {
	case c.MoveGroup != nil:
		return m.admitMove(c.MoveGroup.Group, c.MoveGroup.Node, true)
	case c.OnlineGroup != nil:
		if c.OnlineGroup.Node != "" {
			return m.admitMove(c.OnlineGroup.Group, c.OnlineGroup.Node, false)
		}
		return m.admitOnline(c.OnlineGroup.Group)
	case c.OfflineGroup != nil:
		return m.admitOffline(c.OfflineGroup.Group, c.OfflineGroup.Node)
	case c.UnsetPriority != nil:
		return m.admitTouch(c.UnsetPriority.Group, func(g *group) Admission { return Admission{Already: g.st.Override == nil} })
	case c.SuspendGroup != nil:
		return m.admitSuspend(c.SuspendGroup.Group)
	case c.ResumeGroup != nil:
		return m.admitKnown(c.ResumeGroup.Group, func(g *group) Admission { return Admission{Already: !g.st.Suspended} })
	case c.ClearGroup != nil:
		return m.admitKnown(c.ClearGroup.Group, func(g *group) Admission { return Admission{Refused: m.earlierBoot(g)} })
	case c.RestartGroup != nil:
		return m.admitRestart(c.RestartGroup)
	case c.UnmanageGroup != nil:
		return m.admitTouch(c.UnmanageGroup.Group, func(g *group) Admission { return Admission{Already: !m.isActive(g)} })
	case c.ManageGroup != nil:
		return m.admitKnown(c.ManageGroup.Group, func(*group) Admission { return Admission{} })
	case c.NodeServices != nil:
		why, already := admitServices(v, c.NodeServices)
		return Admission{Refused: why, Already: already}
	case c.Copy != nil:
		return Admission{Refused: rehearsedRefusal(v, *c, now)}
	}
	return Admission{}
}

// admitKnown requires only that the group exists.
func (m *model) admitKnown(name string, f func(*group) Admission) Admission {
	i, ok := m.grpIdx[name]
	if !ok {
		return refused("no resource group ", name, " is defined")
	}
	return f(&m.groups[i])
}

// admitTouch requires that the cluster may act on the group.
func (m *model) admitTouch(name string, f func(*group) Admission) Admission {
	return m.admitKnown(name, func(g *group) Admission {
		if g.st.Suspended {
			return refused("group ", name, " is suspended; first run clmgr resume resource_group ", name)
		}
		for _, d := range g.def.Nodes {
			if inst := g.st.Instances[d]; inst != nil && inst.State == state.Unmanaged && inst.Held {
				return refused("group ", name, " is UNMANAGED on node ", d, "; first run clmgr online node ", d, ", or clmgr manage resource_group ", name)
			}
		}
		return f(g)
	})
}

func (m *model) admitSuspend(name string) Admission {
	return m.admitKnown(name, func(g *group) Admission {
		if g.st.Suspended {
			return Admission{Already: true}
		}
		return m.admitTouch(name, func(*group) Admission { return Admission{} })
	})
}

// earlierBoot says how to free a group that is held by an earlier boot of a node that is up again. It returns "" if no
// earlier boot holds it.
func (m *model) earlierBoot(g *group) string {
	if g.def.Concurrent() || g.status != unknown || !m.nodes[g.holder].st.Alive() || g.inst.Incarnation == m.nodes[g.holder].st.Incarnation {
		return ""
	}
	n := m.nodes[g.holder].name
	return "group " + g.def.Name + " ran on node " + n + " before its last boot, and " + n + " has not yet confirmed that it is stopped. Other nodes can start it as soon as " +
		n + " has. If you know that nothing of it runs there: clmgr confirm node_down " + n
}

// admitMove handles `move RG NODE` and `online RG NODE`.
func (m *model) admitMove(name, to string, move bool) Admission {
	return m.admitTouch(name, func(g *group) Admission {
		k, ok := m.nodeIdx[to]
		switch {
		case !ok:
			return refused("no node ", to, " is defined")
		case !inList(g, k):
			return refused("group ", name, " cannot run on node ", to, ": the node is not in its list (NODES)")
		case g.def.Concurrent() && move:
			return refused("group ", name, " cannot be moved, because it runs on all available nodes (OAAN)")
		case m.nodes[k].bar != barNone:
			return refused("group ", name, " cannot run on node ", to, ": ", m.sentence(g, &m.nodes[k], obstacle{bar: m.nodes[k].bar}))
		case g.def.Concurrent():
			return m.admitOnlineThere(g, k)
		case g.status == stuck && move && g.holder != k:
			return refused("group ", name, " cannot leave node ", m.nodes[g.holder].name, ", because its stop has failed; first run clmgr clear resource_group ", name)
		case g.status == unknown:
			return refused("group ", name, " cannot move, because it may still run on node ", m.nodes[g.holder].name, ", which does not answer or has not yet confirmed that it is stopped")
		}
		if g.holder == k && (g.status == online || g.status == acquiring) {
			return Admission{Already: g.st.Override != nil && g.st.Override.Node == to}
		}
		if a := m.admitDependencies(g, move); a.Refused != "" {
			return a
		}
		if !move && g.st.Copies != nil && g.st.Copies.IsNew() && !copies.IsMirror(m.def.Replicated(g.def)) {
			m.lenient = unchecked
		}
		why, o := m.refusePlace(g, k)
		switch {
		case why == "":
			return Admission{}
		case o.bar == barSuspended:
			return refused("group ", name, " cannot move: ", why)
		case o.bar == barCopy:
			why += phrase.Then(replicas.WayOut(m.v, o.of, to))
		}
		if found := m.checks.findings(m.units[g.unit].groups, k); len(found) > 0 {
			if f := found[0]; o.bar == barCondition && o.condition == f.condition && f.outcome == fails && !f.condition.Required {
				why += ". If it can pass only where the group runs, remove it first: clmgr modify resource_group " + f.group.def.Name +
					" CONDITIONS-=" + f.condition.Name
			}
			why += ". To see where the condition passes: clmgr query condition " + cmp.Or(o.condition, found[0].condition).Name
		}
		return refused("group ", name, " cannot run on node ", to, ": ", why)
	})
}

// refusePlace says why the node cannot take the group and its same-node set at the operator's request, or "" if it can.
func (m *model) refusePlace(g *group, k int) (string, obstacle) {
	members := []int{g.index}
	runs := g.status == online || g.status == acquiring
	var waiting []int // free members that would have to start together with it
	for _, i := range m.units[g.unit].groups {
		o := &m.groups[i]
		if o != g && o.status >= stuck && o.holder != k {
			return o.def.Name + " of its same-node set is " + string(m.v.Shown(o.def.Name, m.nodes[o.holder].name).State) +
				" on " + m.nodes[o.holder].name, obstacle{}
		}
		if o != g && o.status == free && m.wants(o) {
			waiting = append(waiting, i)
		}
		if o != g && (o.status == online || o.status == acquiring) {
			runs = true
			members = append(members, i)
			if o.st.Suspended {
				return o.def.Name + " of its same-node set is suspended", obstacle{bar: barSuspended}
			}
		}
	}
	if !runs {
		members, m.lenient = append(members, waiting...), max(m.lenient, patient)
	}
	booked := func(o *group) bool {
		return o.holder >= 0 && o.inst.Held && o.leave.cause == "" && o.status != releasing
	}
	for _, i := range members {
		if o := &m.groups[i]; booked(o) {
			m.unreserve(o, o.holder)
		}
	}
	kept := make([]*state.Group, len(members))
	for x, i := range members {
		st := *m.groups[i].st
		st.Tried = nil // the request starts a new recovery chain
		kept[x], m.groups[i].st = m.groups[i].st, &st
	}
	o, of := m.obstacle(members, k, situation{leaving: -1, displace: true})
	if o.bar == barNone {
		o, of = m.checks.objection(members, k, m.v.Index)
	}
	if o.bar == barNone && m.sites.of != nil {
		o, of = m.sites.leftBehind(members, m.sites.of[k], true), g
	}
	for x, i := range members {
		g := &m.groups[i]
		if g.st = kept[x]; booked(g) {
			m.reserve(g, g.holder)
		}
	}
	if o.bar != barNone {
		return m.sentence(of, &m.nodes[k], o), o
	}
	return "", o
}

// admitDependencies refuses a request that would break a dependency: a child without its parent, a source without its
// target, or a move of a group that others depend on.
func (m *model) admitDependencies(g *group, move bool) Admission {
	name := g.def.Name
	for _, p := range g.parents {
		if up := &m.groups[p]; !m.isOnline(up) && !m.comes(up) {
			return refused("group ", name, " cannot be brought online, because its parent ", up.def.Name, " is not online")
		} else if m.hasFailed(up) {
			return refused("group ", name, " would not start, because its parent ", up.def.Name, " has failed; first run clmgr restart resource_group ", up.def.Name)
		}
	}
	for _, t := range g.targets {
		if up := &m.groups[t]; !m.isOnline(up) && !m.comes(up) {
			return refused("group ", name, " cannot be brought online, because it starts after ", up.def.Name, ", which is not online")
		} else if m.hasFailed(up) {
			return refused("group ", name, " would not start, because it starts after ", up.def.Name, ", which has failed; first run clmgr restart resource_group ", up.def.Name)
		}
	}
	if !move && !m.isActive(g) {
		return Admission{}
	}
	a := m.admitStop(g, "moved")
	if a.Refused == "" {
		return a
	}
	named := true
	for _, i := range stoppedWith(m, g) {
		o := &m.groups[i]
		if !m.isOnline(o) && !m.isActive(o) {
			continue
		}
		if !move || o.st.Suspended || !m.isActive(o) { // the cluster may not stop it
			return refused(a.Refused, stopFirst(m, g))
		}
		named = named && slices.Contains(m.among, o.def.Name)
	}
	if named {
		return Admission{} // the plan stops them first, and starts them again afterwards
	}
	return refused(a.Refused, ". To restart ", inTheWay(m, g), " for this, add CHILDREN=restart")
}

// WithDependants returns the groups, followed by those that run and must stop before one of them does. A move that is
// admitted among all of these may restart them.
func WithDependants(v *state.State, groups []string, now time.Time) []string {
	if v == nil || v.Definition == nil {
		return groups
	}
	m, out := newModel(v, now), slices.Clone(groups)
	for _, name := range groups {
		if at, ok := m.grpIdx[name]; ok {
			for _, i := range stoppedWith(m, &m.groups[at]) {
				if o := &m.groups[i]; m.isActive(o) && !slices.Contains(out, o.def.Name) {
					out = append(out, o.def.Name)
				}
			}
		}
	}
	return out
}

// stopFirst returns the commands that make way for a group's move, and that undo this afterwards.
func stopFirst(m *model, g *group) string {
	list := inTheWay(m, g)
	return ". Before the move, run clmgr offline resource_group " + list + "; after it, clmgr online resource_group " + list
}

// inTheWay lists the running groups that must stop before this one.
func inTheWay(m *model, g *group) string {
	var names []string
	for _, i := range stoppedWith(m, g) {
		if o := &m.groups[i]; m.isOnline(o) || m.isActive(o) {
			names = append(names, o.def.Name)
		}
	}
	return strings.Join(names, ",")
}

// admitStop refuses to stop a group that others depend on.
func (m *model) admitStop(g *group, verb string) Admission {
	name := g.def.Name
	for _, c := range g.children {
		if ch := &m.groups[c]; (m.isOnline(ch) || m.isActive(ch)) && !m.stopsToo(ch) {
			return refused("group ", name, " cannot be ", verb, ", because its child ", ch.def.Name, " is online")
		}
	}
	for _, t := range g.stopTargets {
		if o := &m.groups[t]; (m.isOnline(o) || m.isActive(o)) && !m.stopsToo(o) {
			return refused("group ", name, " cannot be ", verb, ", because ", o.def.Name, " must stop before it and still runs")
		}
	}
	return Admission{}
}

// stopsToo reports whether the same request took the group offline, in which case the plan stops it first.
func (m *model) stopsToo(g *group) bool {
	return slices.Contains(m.among, g.def.Name) && g.st.Offline && !g.st.Suspended
}

// comes reports whether the same request asked for the group, so that it is about to start.
func (m *model) comes(g *group) bool {
	return slices.Contains(m.among, g.def.Name) && !g.st.Offline && !g.st.Suspended
}

func (m *model) admitOnlineThere(g *group, k int) Admission {
	for r, at := range g.list {
		inst := g.insts[r]
		switch held := inst != nil && inst.Held; {
		case at != k:
		case held && inst.State == state.Online:
			return Admission{Already: !g.st.Offline && !contains(g.st.OfflineOn, m.nodes[k].name)}
		case !held:
			if why := m.concurrentLack(g, &m.nodes[k]); why != "" {
				return refused("group ", g.def.Name, " cannot run on node ", m.nodes[k].name, ": ", why)
			}
		}
	}
	return m.admitDependencies(g, false)
}

func (m *model) admitOnline(name string) Admission {
	return m.admitTouch(name, func(g *group) Admission {
		switch {
		case g.def.Concurrent():
			why := make([]string, 0, len(g.list))
			held := false
			for r, k := range g.list {
				inst := g.insts[r]
				n := &m.nodes[k]
				lacks := m.concurrentLack(g, n)
				here := inst != nil && inst.Held
				if n.manual && lacks == "" {
					lacks = m.sentence(g, n, obstacle{bar: barManual})
				}
				if n.bar == barNone && (lacks == "" && !here || here && inst.State == state.Error) { // or its release is tried again
					return m.admitDependencies(g, false)
				}
				held = held || here && n.bar == barNone
				if n.bar != barNone {
					lacks = m.sentence(g, n, obstacle{bar: n.bar})
				}
				why = append(why, lacks)
			}
			if !held {
				return refused("group ", name, " cannot be brought online: ", strings.Join(why, "; "))
			}
			return Admission{Already: !g.st.Offline && len(g.st.OfflineOn) == 0} // otherwise it is being released
		case g.status == online || g.status == acquiring:
			return Admission{Already: !g.st.Offline}
		case g.status == unknown:
			return refused("group ", name, " cannot be brought online, because it may still run on node ", m.nodes[g.holder].name, ", which does not answer or has not yet confirmed that it is stopped")
		}
		if a := m.admitDependencies(g, false); a.Refused != "" {
			return a
		}
		return m.admitSomewhere(g)
	})
}

// admitSomewhere requires that some node of the list can take a group that is being brought online.
func (m *model) admitSomewhere(g *group) Admission {
	if g.status == stuck {
		return Admission{} // its release is tried again first
	}
	var why []string
	for _, k := range g.list {
		sentence, _ := m.refusePlace(g, k)
		if sentence == "" {
			return Admission{}
		}
		why = append(why, sentence)
	}
	return refused("group ", g.def.Name, " cannot be brought online: ", strings.Join(why, "; "), replicas.Advice(m.v, replicated(m, m.units[g.unit].groups)))
}

func (m *model) admitOffline(name, node string) Admission {
	return m.admitTouch(name, func(g *group) Admission {
		if node != "" {
			k, ok := m.nodeIdx[node]
			switch {
			case !ok:
				return refused("no node ", node, " is defined")
			case !inList(g, k):
				return refused("group ", name, " cannot be brought offline on node ", node, ": the node is not in its list (NODES)")
			case !g.def.Concurrent() && g.holder != k:
				return Admission{Already: g.st.Instances[node] == nil || g.st.Instances[node].State == state.Offline}
			}
		}
		if g.status == unknown {
			return refused("group ", name, " cannot be brought offline, because node ", m.nodes[g.holder].name, " does not answer or has not yet confirmed what runs there")
		}
		if g.st.Offline && !m.isActive(g) && g.status != stuck {
			return Admission{Already: true}
		}
		for r, inst := range g.insts {
			if k := g.list[r]; inst != nil && inst.Held && (node == "" || node == m.nodes[k].name) {
				if follower, why := m.checks.outstays(g, k); follower != "" {
					return refused("group ", name, " cannot be brought offline on node ", m.nodes[k].name, ", because ", follower, " requires it there and ", why)
				}
			}
		}
		if g.def.Concurrent() && node != "" && m.servesElsewhere(g, node) {
			return Admission{}
		}
		a := m.admitStop(g, "brought offline")
		if a.Refused != "" {
			a.Refused += ". First run clmgr offline resource_group " + inTheWay(m, g)
		}
		return a
	})
}

func (m *model) servesElsewhere(g *group, node string) bool {
	for r, inst := range g.insts {
		if k := g.list[r]; m.nodes[k].name != node && inst != nil && inst.State == state.Online && m.nodes[k].st.Alive() {
			return true
		}
	}
	return false
}
