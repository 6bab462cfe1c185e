package scheduler

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Sequel plans one step after another in a prediction. A chain of dependencies takes a plan for each link, and each plan
// would go through all groups. So while starts and stops end as planned, a Sequel keeps its last placement, and asks only
// the groups that have waited for them. The leader never plans like this, because anything may happen between its plans.
//
// Between two calls of Plan, only its decisions may be applied, and the reports of the Busy groups. The zero value is ready.
type Sequel struct {
	prepare func(*model) // adjusts each whole plan before it is made; may be nil

	m     *model // nil if the next plan must be whole
	busy  []int
	place []int // of each unit in the model's order
}

// Busy yields the groups that nodes may have work for, by their place in the definition.
func (s *Sequel) Busy(d *cluster.Definition) iter.Seq[int] {
	if s.m != nil {
		return slices.Values(s.busy)
	}
	return func(yield func(int) bool) {
		for i := 0; i < len(d.ResourceGroups) && yield(i); i++ {
		}
	}
}

// Plan returns the decisions of the function Plan. The rest of the result is whole only once all work has ended.
func (s *Sequel) Plan(v *state.State, now time.Time) Result {
	m, _ := s.next(v, now)
	return m.res
}

func (s *Sequel) next(v *state.State, now time.Time) (m *model, whole bool) {
	if m = s.m; m != nil && s.advance(v) {
		s.note(m.res.Decisions)
		return m, false
	}
	if m = newModel(v, now); s.prepare != nil {
		s.prepare(m)
	}
	m.decide()
	s.begin(m)
	return m, true
}

func (s *Sequel) begin(m *model) {
	s.m, s.busy = nil, nil
	if len(m.def.Dependencies) == 0 || len(m.def.Settings.AcquisitionOrder)+len(m.def.Settings.ReleaseOrder) > 0 || len(m.dueNow) > 0 ||
		slices.ContainsFunc(m.nodes, func(n node) bool { return n.evac || n.st.Resetting != "" }) {
		return
	}
	for i := range m.groups {
		g := &m.groups[i]
		if g.st.Copies != nil || g.def.Concurrent() && slices.ContainsFunc(g.insts, atWork) || atWork(g.inst) && !m.alone(g) {
			return
		}
		if atWork(g.inst) {
			s.busy = append(s.busy, i)
		}
	}
	s.m, s.place = m, make([]int, len(m.units))
	for at, u := range m.order {
		s.place[u] = at
	}
	s.note(m.res.Decisions)
}

func atWork(i *state.Instance) bool {
	return i != nil && i.Held && (i.State == state.Acquiring || i.State == state.Releasing || i.Starting || i.Restart != nil || len(i.Apps) > 0)
}

// alone reports whether the group's place and state matter only to those that depend on it.
func (m *model) alone(g *group) bool {
	return !g.def.Concurrent() && g.def.Weight == 0 && g.def.Startup != cluster.OnlineUsingDistribution && len(m.units[g.unit].groups) == 1 &&
		len(g.member)+len(g.partners)+len(g.conditions)+len(g.followers) == 0 && m.sites.sets[g.unit] == nil
}

func (s *Sequel) note(decisions []Decision) {
	for i := range decisions {
		d := &decisions[i]
		if d.Op != OpAcquire && d.Op != OpRelease || !s.m.alone(&s.m.groups[s.m.grpIdx[d.Group]]) {
			s.m, s.busy = nil, nil
			return
		}
		s.busy = append(s.busy, s.m.grpIdx[d.Group])
	}
	slices.Sort(s.busy)
	s.busy = slices.Compact(s.busy)
}

// advance makes the next plan from the last, and returns false if it cannot.
func (s *Sequel) advance(v *state.State) bool {
	m := s.m
	m.v, m.res = v, Result{}
	var busy, starts, stops []int
	for _, i := range s.busy {
		g := &m.groups[i]
		if !m.follow(g) {
			return false
		}
		if atWork(g.inst) {
			busy = append(busy, i)
		}
		starts, stops = slices.Concat(starts, g.children, g.sources), slices.Concat(stops, g.parents, g.stopSources)
	}
	if slices.ContainsFunc(slices.Concat(starts, stops), func(i int) bool { return !m.alone(&m.groups[i]) }) {
		return false
	}
	slices.Sort(stops)
	for _, i := range slices.Compact(stops) {
		g := &m.groups[i]
		if g.leave.cause == state.CauseParent && g.status == online { // its reason may have changed
			g.inst = v.Groups[g.def.Name].Instances[m.nodes[g.holder].name]
			g.leave = cmp.Or(m.forced(g, g.holder, g.inst), g.leave)
		}
		m.release(g)
	}
	slices.SortFunc(starts, func(a, b int) int { return s.place[m.groups[a].unit] - s.place[m.groups[b].unit] })
	for _, i := range slices.Compact(starts) {
		m.acquire(&m.groups[i])
	}
	s.busy = busy
	return len(busy)+len(m.res.Decisions) > 0
}

// follow gives a group its new state. It reports whether that is the planned one, and leaves the group nothing to do.
func (m *model) follow(g *group) bool {
	was := *g
	g.st, g.status, g.holder, g.inst = m.v.Groups[g.def.Name], free, -1, nil
	m.locate(g)
	switch {
	case g.st == was.st || len(g.stopTargets)+len(g.stopSources) > 0:
		return false
	case g.status == online:
		g.target = -1
		return was.leave.cause == "" && was.status != releasing && len(g.inst.Apps)+len(g.inst.Changes) == 0 && m.forced(g, g.holder, g.inst).cause == "" &&
			g.st.Override == nil && (g.def.Fallback == cluster.NeverFallback && g.def.SitePolicy == "" || g.holder == g.list[0]) &&
			len(m.nodes[g.holder].st.NetworksDown) == 0
	case g.status == free && was.status != acquiring && was.status != free:
		g.leave, g.target = leaving{}, -1
		return notWanted(g) != "" && g.st.Phase != state.PhaseError ||
			slices.ContainsFunc(g.parents, func(p int) bool { return m.groups[p].leave.cause != "" && !m.groups[p].leave.voluntary })
	}
	return false
}
