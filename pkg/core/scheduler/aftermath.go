package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// An aftermath is what the planner makes of a node's death, when all stops and starts that follow have succeeded. Every
// forecast of a takeover comes from it. One plan is not enough: a group may start only after another has restarted.
type aftermath struct {
	refused string // why the state would not take the proof
	last    *model // the plan in which nothing more would change
	// By group: why it would start where it does, and why it would have to give way to another.
	reasons, displaced map[string]string
}

// afterDeath plans as if the node's death were proven. prepare, which may be nil, adjusts each plan before it is made.
func afterDeath(v *state.State, now time.Time, n *state.Node, prepare func(*model)) aftermath {
	return afterDeaths(v, now, []*state.Node{n}, prepare)
}

// afterDeaths is like afterDeath, for nodes that die together.
func afterDeaths(v *state.State, now time.Time, nodes []*state.Node, prepare func(*model)) aftermath {
	r, a := Rehearsal{State: v, Now: now}, aftermath{reasons: map[string]string{}, displaced: map[string]string{}}
	for _, n := range nodes {
		proof := state.Command{Proof: &state.Proof{Node: n.Name, Incarnation: n.Incarnation, Kind: state.ProofOperator, Sentence: "forecast"}}
		if !r.Apply(proof) {
			a.refused = rehearsedRefusal(r.State, proof, now)
		}
	}
	r.sequel.prepare = func(m *model) {
		if m.checks.hasty = true; prepare != nil {
			prepare(m)
		}
	}
	defer r.series()()
	for range r.Rounds() {
		var whole bool
		if a.last, whole = r.sequel.next(r.State, now); whole {
			a.dropAwaited()
			a.remember()
		}
		if a.isFinal() {
			break
		}
		for _, d := range a.last.res.Decisions {
			if d.Op == OpAcquire || d.Op == OpRelease { // giving up would hide why no node can take a group
				r.Apply(d.Command())
			}
		}
		if r.Finish(); r.State == a.last.v {
			a.dropStranded()
			break
		}
	}
	return a
}

func (a *aftermath) remember() {
	for i := range a.last.groups {
		g := &a.last.groups[i]
		if g.status == free && g.target >= 0 {
			a.reasons[g.def.Name] = g.why
		}
		if g.leave.cause == state.CauseDisplaced {
			a.displaced[g.def.Name] = g.leave.why
		}
	}
}

// dropAwaited takes the node away from a group that another node says it may still run. No time ends that wait.
func (a *aftermath) dropAwaited() {
	for i := range a.last.groups {
		if g := &a.last.groups[i]; g.status == free && g.target >= 0 && stillRunsOn(a.last.v, g.def) != "" {
			g.target, g.blocked, g.wait = -1, true, Awaited(a.last.v, g.def.Name)
		}
	}
}

// dropStranded takes the node away from a group that waits for a concurrent one which will never start.
func (a *aftermath) dropStranded() {
	m := a.last
	for changed := true; changed; {
		changed = false
		for i := range m.groups {
			g := &m.groups[i]
			for _, p := range slices.Concat(g.parents, g.targets) {
				if up := &m.groups[p]; g.status == free && g.target >= 0 && !m.servesSoon(up) && (up.def.Concurrent() || a.nodeOf(up) < 0) {
					g.target, g.blocked, g.wait, changed = -1, true, "it starts only after "+up.def.Name+", which would not be online", true
				}
			}
		}
	}
}

// isFinal spares the rehearsal of each single start where nothing depends on anything.
func (a *aftermath) isFinal() bool {
	return len(a.last.def.Dependencies)+len(a.last.def.Conditions) == 0
}

// nodeOf returns the node on which an exclusive group would run, or -1.
func (a *aftermath) nodeOf(g *group) int {
	if g.status == free {
		return g.target
	}
	if g.status == online || g.status == acquiring {
		return g.holder
	}
	return -1
}

// place says where an exclusive group would run and why. If it would run nowhere, to is empty.
func (a *aftermath) place(name string) (to, why string) {
	if a.refused != "" {
		return "", a.refused
	}
	g := &a.last.groups[a.last.grpIdx[name]]
	if k := a.nodeOf(g); k >= 0 {
		return a.last.nodes[k].name, a.reasons[name]
	}
	return "", g.wait
}
