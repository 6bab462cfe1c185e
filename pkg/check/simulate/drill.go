package simulate

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A Loss describes what the death of one node would currently do to one group.
type Loss struct {
	Group string
	// On is where the group runs now. If it is empty, the group runs nowhere and no node's death is simulated.
	On []string
	// Node is the node that dies.
	Node string
	// To is where the group would run afterwards; empty for nowhere.
	To []string
	// Why explains why it would go there, or nowhere.
	Why string
	// Failing has a sentence for each of the group's conditions that fails where it would go, and for an address that may not follow.
	Failing []string
	// Stopped says that an operator wants the group offline.
	Stopped bool
	// Restarts says that the group would stop, and start again where it runs now.
	Restarts bool
}

// Drill simulates the death of each living node of a running cluster in turn, and reports the outcome for each affected
// group: those on the node, and those that end up elsewhere because of it. It does not change the cluster.
func Drill(st *state.State, now time.Time, votes *Votes) ([]Loss, error) {
	all, err := effects(st, now, votes, false)
	return slices.DeleteFunc(all, func(l Loss) bool { return l.Restarts }), err
}

// Effects is like Drill, but also reports the groups that would restart. As in clmgr check, a start is expected to fail
// where the last one did.
func Effects(st *state.State, now time.Time, votes *Votes) ([]Loss, error) {
	return effects(st, now, votes, true)
}

func effects(st *state.State, now time.Time, votes *Votes, failsAgain bool) ([]Loss, error) {
	if st == nil || st.Definition == nil {
		return nil, fmt.Errorf("no cluster is defined yet, so nothing can be tried")
	}
	var out []Loss
	on := map[string][]string{}
	for i := range st.Definition.ResourceGroups {
		g := st.Definition.ResourceGroups[i].Name
		if on[g] = whereIs(st, g, false); len(on[g]) == 0 {
			l := Loss{Group: g, Why: explained(st, g, "", now)}
			if x := st.Groups[g]; x != nil {
				l.Stopped = x.Offline
			}
			out = append(out, l)
		}
	}
	fresh := func() *world {
		w := liveWorld(st, now)
		if w.countVotes(votes); failsAgain {
			w.expectFailures(on)
		}
		return w
	}
	undisturbed := sync.OnceValue(func() *state.State {
		w := fresh()
		w.play(&StepReport{}, func(*world) {})
		return w.s
	})
	movesAnyway := func(l Loss) bool {
		return !l.Restarts && !slices.Contains(l.On, l.Node) && slices.Equal(l.To, whereIs(undisturbed(), l.Group, true))
	}
	for i := range st.Definition.Nodes {
		node := st.Definition.Nodes[i].Name
		if n := st.Node(node); n == nil || !n.Alive() {
			continue
		}
		lost, err := fresh().lossOf(node, on)
		if err != nil {
			return nil, err
		}
		out = append(out, slices.DeleteFunc(lost, movesAnyway)...)
	}
	return out, nil
}

// expectFailures lets a start fail where the last one did, and where the node says that it is not ready.
func (w *world) expectFailures(on map[string][]string) {
	unready := w.s.Concerns.Unready()
	for i := range w.def.ResourceGroups {
		g := &w.def.ResourceGroups[i]
		for _, node := range g.Nodes {
			mark := w.s.Group(g.Name).Marks[node]
			failed := mark != nil && mark.Kind == state.MarkAcquisition && !slices.Contains(on[g.Name], node)
			w.acquireFails[pair{g.Name, node}] = failed || unready(g.Name, node) != ""
		}
	}
}

// lossOf simulates the death of one node.
func (w *world) lossOf(node string, on map[string][]string) ([]Loss, error) {
	st, now := w.s, w.now
	s := &StepReport{Step: 1, Do: "crash " + node}
	w.play(s, func(w *world) { w.crash(node) })
	if len(s.Failed) > 0 {
		return nil, fmt.Errorf("the simulated failure of %s breaks a rule: %s", node, strings.Join(s.Failed, "; "))
	}
	var out []Loss
	for i := range st.Definition.ResourceGroups {
		g := st.Definition.ResourceGroups[i].Name
		to := whereIs(w.s, g, true)
		if s.NoMajority != "" && !slices.Contains(on[g], node) && len(whereIs(w.s, g, false)) > 0 {
			continue // it is unmanaged, or on a silent node
		}
		if len(on[g]) == 0 {
			continue
		}
		l := Loss{Group: g, On: on[g], Node: node, To: to}
		if slices.Equal(to, on[g]) {
			if at := slices.IndexFunc(s.Decisions, func(d Decision) bool { return d.Group == g && d.Op == string(scheduler.OpRelease) }); at >= 0 {
				l.Restarts, l.Why = true, s.Decisions[at].Reason
				out = append(out, l)
			}
			continue
		}
		for _, d := range s.Decisions {
			if d.Group == g && d.Op == string(scheduler.OpAcquire) {
				l.Why = d.Reason
			}
		}
		switch unproven := scheduler.Unproven(st, g, node); {
		case s.NoMajority != "":
			l.Why = w.lack() + ", so the cluster would stop"
		case len(to) == 0:
			l.Why = explained(w.s, g, node, now)
		case unproven != "" && !st.Definition.Group(g).Concurrent():
			l.To, l.Why = nil, "it would start on "+strings.Join(to, ", ")+" only when you confirm that "+node+" is down: "+unproven
		}
		for _, n := range l.To {
			l.Failing = append(l.Failing, failing(w.s, g, n)...)
			if why := st.Concerns.LeavesClients(g, n); why != "" {
				l.Failing = append(l.Failing, why)
			}
		}
		out = append(out, l)
	}
	return out, nil
}

// failing describes the group's conditions that fail on the node.
func failing(st *state.State, group, node string) []string {
	var out []string
	for _, name := range st.Definition.Group(group).Conditions {
		if r, known := st.ConditionOn(st.Definition.Condition(name), node); known && !r.Passing {
			out = append(out, strings.TrimSuffix("condition "+name+" fails on "+node+": "+r.Sentence, ": "))
		}
	}
	return out
}

// whereIs lists the nodes that have a group, or with online those where it serves.
func whereIs(st *state.State, group string, online bool) []string {
	var out []string
	for _, n := range st.Definition.Group(group).Nodes {
		if s := st.Shown(group, n).State; s == state.Online || !online && s != state.Offline {
			out = append(out, n)
		}
	}
	return out
}

// explained says why no node has a group, by listing the obstacle on each node except the dead one.
func explained(st *state.State, group, dead string, now time.Time) string {
	e := scheduler.Explain(st, group, now)
	var out []string
	for _, n := range e.Nodes {
		if n.Node != dead && !n.Can {
			out = append(out, n.Node+": "+n.Reason)
		}
	}
	if len(out) < len(e.Nodes)-1 || len(out) == 0 { // a node could run it, but its policy forbids that
		out = e.Sentences
	}
	return strings.Join(out, "; ")
}
