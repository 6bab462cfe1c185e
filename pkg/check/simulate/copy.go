package simulate

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// In a scenario, a primary writes all the time, and a copy that can follow it catches up at once.

// copyVerb reads: VERB GROUP NODE, about the node's copy of a replicated group.
func copyVerb(f func(w *world, group, node string)) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		do := pairVerb(f)(p, args)
		if do == nil {
			return nil
		}
		switch g := p.def.Group(args[0]); {
		case p.def.Replicated(g) == nil:
			return p.fail("group %s has no copies, because it has neither a mirrored disk nor a promotable application", g.Name)
		case !g.Has(args[1]):
			return p.fail("%s has no copy, because it is not in the list of group %s", args[1], g.Name)
		}
		return do
	}
}

// assumeCurrent gives a replicated group a past in which these copies became current.
func (w *world) assumeCurrent(group string, nodes []string) {
	g := *w.s.Groups[group]
	if g.Copies == nil {
		return
	}
	s, set := *w.s, *g.Copies
	set.Current, set.Version = slices.Sorted(slices.Values(nodes)), set.Version+1
	g.Copies, s.Groups = &set, maps.Clone(s.Groups)
	s.Groups[group], w.s = &g, &s
}

// inheritCopies assumes that what is wrong with the copies on a running node of a real cluster stays wrong.
func (w *world) inheritCopies(node string) {
	for name, g := range w.s.Groups {
		if g.Copies != nil && w.s.Nodes[node].Up() {
			w.copyLags[pair{name, node}] = !g.Copies.IsUsable(node) && !g.Copies.IsKept(node) && !g.Copies.IsNew()
			w.standbyFails[pair{name, node}] = g.Copies.Standbys[node].State == copies.Failed
		}
	}
}

// lag stops a copy from following. Before the group's first start, it is stale from the beginning.
func (w *world) lag(group, node string) {
	w.copyLags[pair{group, node}] = true
	if g := w.s.Groups[group]; g.Generation == 0 {
		w.assumeCurrent(group, slices.DeleteFunc(slices.Clone(g.Copies.Current), func(n string) bool { return n == node }))
	}
}

func (w *world) confirmDataLoss(group, node string) {
	w.request(state.Command{Copy: &copies.Command{Group: group, Source: &copies.Source{Node: node, Version: w.s.Groups[group].Copies.Version}}})
	if w.step.Refused == "" {
		delete(w.copyLags, pair{group, node})
	}
}

func (w *world) discardCopy(group, node string) {
	w.request(state.Command{Copy: &copies.Command{Group: group, Discard: &copies.Discard{Node: node}}})
}

// keepStandby starts or stops a node's standby, and reports whether that changed anything.
func (w *world) keepStandby(group, node string) bool {
	from, r := copies.Sender{Node: node, Incarnation: w.s.Nodes[node].Incarnation}, copies.Report{State: copies.Running}
	switch duty := nodeplan.Standby(w.s, group, node, from.Incarnation); {
	case duty == nodeplan.LeaveStandby:
		return false
	case duty == nodeplan.RestStandby:
		r.State = copies.Stopped
	case w.standbyFails[pair{group, node}]:
		r = copies.Report{State: copies.Failed, Sentence: "simulated"}
	}
	if w.s.Groups[group].Copies.Standbys[node].State == r.State {
		return false
	}
	return w.must(state.Command{Copy: &copies.Command{Group: group, From: from, Standby: &r}}).Refused == ""
}

// judgeCopies does the duty of a holder that is online, and reports whether that changed anything.
func (w *world) judgeCopies(g *cluster.ResourceGroup, holder string) (acted bool) {
	i := w.s.Instance(g.Name, holder)
	if !i.Held || i.State != state.Online || i.Incarnation != w.s.Nodes[holder].Incarnation {
		return false
	}
	for _, node := range g.Nodes {
		set, m := w.s.Groups[g.Name].Copies, w.machines[node]
		c := &copies.Command{Group: g.Name, From: copies.Sender{Node: holder, Incarnation: i.Incarnation, Generation: i.Generation}}
		runs := node == holder || m.alive && !m.silent && set.Standbys[node].State == copies.Running
		// After the first source was named, the other copies are empty or made from it.
		kept := set.IsKept(node) && set.Left[node].Cause != ""
		switch follows := runs && !kept && !w.copyLags[pair{g.Name, node}]; {
		case follows == set.IsCurrent(node):
			continue
		case follows:
			c.Current = &copies.Current{Node: node, Version: set.Version}
		default:
			c.Stale = &copies.Stale{Node: node, Sentence: "it does not follow"}
		}
		acted = w.apply(state.Command{Copy: c}).Refused == "" || acted
	}
	return acted
}
