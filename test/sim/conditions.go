package sim

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
	"github.com/holdfast-ha/holdfast/test/sim/rest"
)

// noticeTime is how long the drawn conditions may take to be noticed, reported and acted on.
const noticeTime = 5 * time.Second

// recoveryTime is what a holder gets on top of that if a script passes on another node first (docs/tasks/conditions.md).
const recoveryTime = 10 * time.Second

// mayStillMove reports whether a group that is on the worse node can be within that time, after so long a quiet.
func mayStillMove(w *world, promise string, quiet time.Duration) bool {
	return promise == rest.Passing && quiet < noticeTime+recoveryTime &&
		slices.ContainsFunc(w.book.def.Conditions, func(c cluster.Condition) bool { return c.Script != "" })
}

func reportConditions(a *agent) {
	if v := a.view(); v.Definition != nil && a.incarnation != 0 {
		for _, c := range a.checks.Look(v, a.name, a.incarnation, a.w.now, a.n.failing) {
			a.once("condition/"+c.Condition, &state.Command{ConditionState: c})
		}
	}
}

// conditionFault returns a fault in which a condition fails on the chosen nodes, that many times in a row. The end of
// the storm leaves conditions as they are, so that the cluster has to come to rest with some that fail.
func conditionFault(times int, nodes func(*world) []*node) func(*world) bool {
	return func(w *world) bool {
		if len(w.book.def.Conditions) == 0 {
			return false
		}
		name, length := draw.Pick(w.fr, w.book.def.Conditions...).Name, w.longer()/time.Duration(times)
		for _, n := range nodes(w) {
			lag := w.fbetween(0, 200*time.Millisecond)
			for i := range 2 * times {
				w.after(lag+time.Duration(i)*length, "condition", func() {
					if !w.calm {
						w.note("condition", n.name, "%s fails: %v", name, i%2 == 0)
						n.failing[name] = i%2 == 0
					}
				})
			}
		}
		return true
	}
}

func onHolder(w *world) []*node { return []*node{w.holderNode()} }

// withStrayReport picks a holder, whose next report is late or comes twice.
func withStrayReport(w *world) []*node {
	n := w.holderNode()
	draw.Pick(w.fr, n.late, n.again)["report"] = w.longer()
	return []*node{n}
}

// atRest describes the cluster to the checkers of placement.
func atRest(w *world) rest.Cluster {
	return rest.Cluster{State: w.newest,
		Runs:    func(group, node string) bool { _, on := w.truth.on(w.byName[node].m, group); return on },
		Failing: func(condition, node string) bool { return w.byName[node].failing[condition] }}
}
