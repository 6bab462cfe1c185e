// Package checks models how a daemon watches the conditions of its groups (pkg/daemon/groups/conditions).
package checks

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Watcher holds what one process has found. The zero value has not looked yet.
type Watcher struct {
	// Once is a planted fault: each change is reported only once, so a lost report stays lost.
	Once bool

	found map[string]*result
}

type result struct {
	passing bool
	against int // checks in a row with the other result
	next    time.Duration
	told    bool
}

// Look runs the checks that are due, and returns the reports that the log lacks. failing is the truth on the node.
func (w *Watcher) Look(v *state.State, node string, incarnation uint64, now time.Duration, failing map[string]bool) []*state.ConditionState {
	var out []*state.ConditionState
	n := v.Node(node)
	for i := range v.Definition.Conditions {
		c := &v.Definition.Conditions[i]
		watched := func(g cluster.ResourceGroup) bool { return g.Has(node) && slices.Contains(g.Conditions, c.Name) }
		if !c.Reported() || !slices.ContainsFunc(v.Definition.ResourceGroups, watched) {
			delete(w.found, c.Name)
			continue
		}
		r := w.check(c, now, !failing[c.Name])
		logged, known := n.Conditions[c.Name]
		if n.Incarnation != incarnation || !n.Alive() || known && (logged.Passing == r.passing || w.Once && r.told) {
			continue
		}
		r.told = true
		out = append(out, &state.ConditionState{Node: node, Incarnation: incarnation, Condition: c.Name, Passing: r.passing, Version: v.DefinitionVersion,
			Applied: v.Index})
	}
	return out
}

// check counts one check, if it is due. The first one counts at once.
func (w *Watcher) check(c *cluster.Condition, now time.Duration, passes bool) *result {
	r := w.found[c.Name]
	if r == nil {
		if w.found == nil {
			w.found = map[string]*result{}
		}
		r = &result{passing: passes}
		w.found[c.Name] = r
	}
	if now < r.next {
		return r
	}
	r.next = now + c.Every()
	if r.against++; passes == r.passing {
		r.against = 0
	} else if passes && r.against >= c.RiseAfter() || !passes && r.against >= c.FallAfter(0) {
		r.passing, r.against, r.told = passes, 0, false
	}
	return r
}
