package define

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// movesBetween describes which running groups a change of the definition would stop or move. It uses the real code: it
// runs the planner on the state after the change. Moves that would be planned without the change are left out.
func movesBetween(view, after *state.State, now time.Time) []api.Stop {
	anyway := scheduler.Releases(view, now)
	var out []api.Stop
	for _, x := range scheduler.Releases(after, now) {
		if slices.ContainsFunc(anyway, func(o scheduler.Decision) bool { return o.Group == x.Group && o.Node == x.Node }) {
			continue
		}
		stop := api.Stop{Group: x.Group, Node: x.Node, Sentence: fmt.Sprintf("group %s stops on node %s", x.Group, x.Node)}
		if x.To != "" && x.To != x.Node {
			stop.To = x.To
			stop.Sentence += " and starts on node " + x.To
		}
		stop.Sentence += ": " + x.Reason
		out = append(out, stop)
	}
	return out
}

// withDefinition returns the state as it would be with a new definition, or nil if that would be refused.
func withDefinition(view *state.State, d *cluster.Definition, now time.Time) *state.State {
	after, _ := afterOrRefusal(view, d, now)
	return after
}

// afterOrRefusal is like withDefinition, and also returns the log's reason for a refusal.
func afterOrRefusal(view *state.State, d *cluster.Definition, now time.Time) (*state.State, string) {
	if view.Staged != nil { // it would be activated, or undone first
		unstaged := *view
		unstaged.Staged = nil
		view = &unstaged
	}
	after, res := state.Apply(view, state.Entry{Index: view.Index + 1, Term: view.Term, Command: &state.Command{At: now,
		SetDefinition: &state.SetDefinition{Base: view.DefinitionVersion, Definition: d, Keep: true, Offline: view.Successors(d)}}})
	if res.Refused != "" {
		return nil, res.Refused
	}
	return after, ""
}
