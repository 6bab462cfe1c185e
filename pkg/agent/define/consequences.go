package define

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// movesBetween describes which running groups a change of the definition would stop or move. It uses the real code: it
// runs the planner on the state after the change. Moves that would be planned without the change are left out.
func movesBetween(view, after *state.State, now time.Time) []string {
	anyway := scheduler.Releases(view, now)
	var out []string
	for _, x := range scheduler.Releases(after, now) {
		if slices.ContainsFunc(anyway, func(o scheduler.Decision) bool { return o.Group == x.Group && o.Node == x.Node }) {
			continue
		}
		if x.To != "" && x.To != x.Node {
			out = append(out, fmt.Sprintf("group %s stops on node %s and starts on node %s: %s", x.Group, x.Node, x.To, x.Reason))
		} else {
			out = append(out, fmt.Sprintf("group %s stops on node %s: %s", x.Group, x.Node, x.Reason))
		}
	}
	return out
}

// withDefinition returns the state as it would be with a new definition, or nil if that would be refused.
func withDefinition(view *state.State, d *cluster.Definition, now time.Time) *state.State {
	if view.Staged != nil { // it would be activated, or undone first
		unstaged := *view
		unstaged.Staged = nil
		view = &unstaged
	}
	after, res := state.Apply(view, state.Entry{Index: view.Index + 1, Term: view.Term, Command: &state.Command{At: now,
		SetDefinition: &state.SetDefinition{Base: view.DefinitionVersion, Definition: d, Keep: member.KeepsChanges(view)}}})
	if res.Refused != "" {
		return nil
	}
	return after
}
