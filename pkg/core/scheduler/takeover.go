package scheduler

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Gap says why a running group would have nowhere to run after a node crashes.
type Gap struct {
	Node string // the node that crashes
	Why  string
	// ByDesign means that the definition intends this, and nothing is broken.
	ByDesign bool
	// Advice and Command say how to close the gap. They are empty if no single command does.
	Advice, Command string
	// Condition names a condition that keeps the group from another node, or is empty.
	Condition string
	// Copy says what is wrong with a copy that keeps the group from another node, if one does.
	Copy replicas.Fitness
	// Obstacles lists the objects behind Why.
	Obstacles []Obstacle
}

// Unfit returns why a node could not start a group although the log shows no obstacle, or "" if no reason is known.
type Unfit func(group, node string) string

// Gaps simulates the crash of each node in turn, plans the takeover, and returns by name the running groups that would
// find no node. It uses the real planner, so its answer matches what a crash would bring. A node where the start would
// fail does not count. Gaps is for operators and monitoring, and decides nothing.
func Gaps(v *state.State, now time.Time, unfit Unfit) map[string]Gap {
	if v == nil || v.Definition == nil {
		return nil
	}
	before := newModel(v, now)
	before.decide()
	f := gapFinder{before: before, unfit: unfit, gaps: map[string]Gap{}}
	f.atRest = len(before.res.Decisions) == 0 &&
		!slices.ContainsFunc(before.groups, func(g group) bool { return g.status == acquiring || g.status == releasing })
	holds := make([]bool, len(before.nodes))
	for i := range before.groups {
		switch g := &before.groups[i]; {
		case g.def.Concurrent():
			f.concurrent(g)
		case g.status == online:
			holds[g.holder] = true
		}
	}
	for k := range holds {
		if holds[k] {
			f.crash(k)
		}
	}
	return f.gaps
}

type gapFinder struct {
	before *model
	unfit  Unfit
	atRest bool // no group is moving, so any wait in a plan is permanent
	gaps   map[string]Gap
}

// crash finds the gaps that the crash of one node shows.
func (f *gapFinder) crash(k int) {
	n := f.before.nodes[k].st
	// A node is no standby if it fails a condition that the crashed node passed, even though it would take the group.
	insist := map[string]bool{}
	for i, c := range f.before.def.Conditions {
		result, _ := f.before.v.ConditionOn(&f.before.def.Conditions[i], n.Name)
		insist[c.Name] = result.Passing && c.StandbyOf == "" // that one passes elsewhere once this node is gone
	}
	end := afterDeath(f.before.v, f.before.now, n, func(m *model) {
		m.checks.insist = insist
		for i := range m.groups {
			f.excludeUnfit(m, &m.groups[i])
		}
	})
	after := end.last
	for i := range after.groups {
		was, g := &f.before.groups[i], &after.groups[i]
		if was.def.Concurrent() || was.status != online || was.st.Suspended || was.st.Offline {
			continue
		}
		_, known := f.gaps[g.def.Name]
		switch {
		case was.holder != k:
			if why := end.displaced[g.def.Name]; why != "" && end.nodeOf(g) < 0 && !known {
				f.gaps[g.def.Name] = Gap{Node: n.Name, Why: why, ByDesign: true}
			}
		case end.nodeOf(g) < 0:
			if gap, lasts := f.explain(after, g, n); lasts {
				f.gaps[g.def.Name] = gap
			}
		case !provenUnaided(f.before.v, n, was.inst):
			f.gaps[g.def.Name] = Gap{Node: n.Name, Why: Unproven(f.before.v, g.def.Name, n.Name),
				Advice: "Give it a watchdog device or a working fence device. To see what is missing", Command: "clmgr verify cluster"}
		}
	}
}

// doomed returns why a start on the node would fail, or "" if it is expected to work.
func (unfit Unfit) doomed(g *group, node string) string {
	if why := unfit(g.def.Name, node); why != "" {
		return why
	}
	if mk := g.st.Marks[node]; mk != nil && mk.Kind == state.MarkAcquisition {
		return "its last start on " + node + " failed: " + mk.Sentence
	}
	return ""
}

// excludeUnfit lets the plan go on as it would after the doomed starts of a free group have failed.
func (f *gapFinder) excludeUnfit(m *model, g *group) {
	if g.def.Concurrent() || g.status != free {
		return
	}
	for _, k := range g.list {
		if n := &m.nodes[k]; n.bar == barNone && f.unfit.doomed(g, n.name) != "" {
			tried := *g.st // the state is shared
			tried.Tried = append(slices.Clip(tried.Tried), n.name)
			g.st = &tried
		}
	}
}

// explain says why the plan has no node for a group of the crashed nodes. lasts is false if the only cause may be that
// other groups are moving.
func (f *gapFinder) explain(m *model, g *group, crashed ...*state.Node) (gap Gap, lasts bool) {
	gap = Gap{Node: crashed[0].Name, ByDesign: true}
	if m.leader(&m.units[g.unit]).def.Fallover == cluster.FalloverBringOffline {
		gap.Why = "its failover policy is BO"
		return gap, true
	}
	var reasons []string
	lasts = true
	for _, k := range g.list {
		if slices.ContainsFunc(crashed, func(n *state.Node) bool { return n.Name == m.nodes[k].name }) {
			continue
		}
		o, why := f.obstacle(m, g, k)
		b := o.bar
		if b == barNone {
			return f.waits(m, g, crashed), f.atRest
		}
		reasons, gap.Obstacles = append(reasons, why), append(gap.Obstacles, m.obstaclesOn(g, k)...)
		// A required script may pass on one node at a time, such as "this database is the leader".
		gap.ByDesign = gap.ByDesign && (b == barList || b == barSite || b == barExclusion || b == barCondition && o.condition.Required && o.condition.Script != "")
		if b == barCondition && gap.Condition == "" {
			gap.Condition = o.condition.Name
		}
		gap.Copy = cmp.Or(gap.Copy, o.copy)
		lasts = lasts && (f.atRest || b != barCapacity && b != barExclusion)
		if gap.Command == "" {
			gap.Advice, gap.Command = remedy(o, g.def.Name, m.nodes[k].name)
		}
	}
	if gap.Why = strings.Join(reasons, "; "); gap.Why == "" {
		gap.Why = "its list has no other node"
	}
	// Its neighbours never have a current copy, so it waits for its operator as it was told to.
	gap.ByDesign = gap.ByDesign || g.def.WritesReach == cluster.WritesReachOtherSite && m.sites.awaited(g) != ""
	return gap, lasts
}

// waits returns the gap of a group that some node could take alone, but not with its same-node set or without its
// parent.
func (f *gapFinder) waits(m *model, g *group, crashed []*state.Node) Gap {
	gap := Gap{Node: crashed[0].Name, Why: g.wait}
	for _, i := range slices.Backward(slices.Concat(g.parents, g.targets)) {
		up := &m.groups[i]
		if up.status == unknown {
			gap.Obstacles = append(gap.Obstacles, Obstacle{"node", m.nodes[up.holder].name})
		}
		if g.blocked && up.status == free && up.target < 0 && !up.def.Concurrent() && f.before.groups[i].status == online {
			cause, _ := f.explain(m, up, crashed...)
			gap.Why, gap.ByDesign = "it needs "+up.def.Name+", which would run nowhere", cause.ByDesign
			gap.Obstacles, gap.Advice, gap.Command = cause.Obstacles, cause.Advice, cause.Command
			break // one chain is enough; there may be far more chains than groups
		}
	}
	return gap
}

// obstacle says why a node would not take the group. barTried stands for a node that is unfit.
func (f *gapFinder) obstacle(m *model, g *group, k int) (obstacle, string) {
	n, members := &m.nodes[k], []int{g.index}
	o, of, _ := m.obstacleOrCrowded(members, k, situation{leaving: -1, displace: true, unasked: true})
	if why := f.unfit.doomed(g, n.name); why != "" && o.bar == barTried {
		if f.unfit(g.def.Name, n.name) == "" {
			return obstacle{bar: barMarked}, why
		}
		return o, why
	}
	if o.bar == barNone && m.marked(members, k, true) == marked {
		o, of = obstacle{bar: barMarked}, g
	}
	return o, m.sentence(of, n, o)
}

// remedy returns the command that removes an obstacle, or "" if there is none.
func remedy(o obstacle, group, node string) (advice, command string) {
	switch o.bar {
	case barCondition:
		return "Repair the cause on " + node + ". To see where the condition passes", "clmgr query condition " + o.condition.Name
	case barCopy:
		return replicas.Remedy(o.of, node)
	case barServices:
		return "Start cluster services when the maintenance is over", "clmgr online node " + node
	case barQuarantined:
		return "Repair " + node + ", then end its quarantine", "clmgr clear node " + node
	case barMarked:
		return "Repair the cause on " + node + ", then let the cluster use it again", "clmgr clear resource_group " + group
	case barDead:
		return "Start " + node + " or its daemon. To see what is known about it", "clmgr query node " + node
	case barSilent, barNetwork:
		return "Repair " + node + ". To see what is known about it", "clmgr query node " + node
	case barTried:
		return "Repair the cause on " + node + ". To check it again", "clmgr verify cluster"
	}
	return "", ""
}

// concurrent finds the gap of a group that should run on all its nodes. It has one if only a single instance is left.
func (f *gapFinder) concurrent(g *group) {
	m := f.before
	gap := Gap{ByDesign: true}
	var reasons []string
	for r, inst := range g.insts {
		n := m.nodes[g.list[r]].name
		if m.runs(g, r, inst) {
			if gap.Node != "" {
				return
			}
			gap.Node = n
			continue
		}
		why := m.concurrentBar(g, r)
		if why == "" || inst != nil && inst.State == state.Acquiring {
			return // the second instance is on its way
		}
		gap.ByDesign = gap.ByDesign && slices.Contains(g.st.OfflineOn, n)
		reasons, gap.Obstacles = append(reasons, n+": "+why), append(gap.Obstacles, m.obstaclesOn(g, g.list[r])...)
	}
	if gap.Why = strings.Join(reasons, "; "); gap.Why == "" {
		gap.Why = "its list has no other node"
	}
	if gap.Node != "" && !g.st.Offline {
		f.gaps[g.def.Name] = gap
	}
}
