package sim

// These limits check promise P11 over one second: neither the log nor a node's own actions may run wild. A refused or
// failed action is retried only after a pause, and a group that was given back is not reassigned as fast as it returns.

const (
	stormEntries = 600 // committed per second; a cluster that starts everything at once stays far below
	stormRefused = 150
	stormStops   = 15   // of one group in three seconds, which only a planner that goes round in a circle reaches
	stormActions = 4000 // per node
)

func (w *world) checkStorm(e *entry) {
	if w.entries.Count(w.now) > stormEntries {
		w.fail("P11 calm", "more than %d entries in a second, the last a %s", stormEntries, e.cmd.Kind())
	}
	if r := e.cmd.Release; r != nil {
		stops := w.stops[r.Group+" on "+r.Node]
		if stops.Count(w.now/3) > stormStops {
			w.fail("P11 calm", "%s is stopped on %s again and again: %s", r.Group, r.Node, r.Reason)
		}
		w.stops[r.Group+" on "+r.Node] = stops
	}
	if e.res.Refused != "" && w.refused.Count(w.now) > stormRefused {
		w.fail("P11 calm", "more than %d refused entries in a second, the last: %s", stormRefused, e.res.Refused)
	}
}

func (w *world) checkActions(a *agent, kind string) {
	if a.actions.Count(w.now) > stormActions && !w.suppressed("calm") {
		w.fail("P11 calm", "node %s does more than %d things in a second, the last a %s", a.name, stormActions, kind)
	}
}
