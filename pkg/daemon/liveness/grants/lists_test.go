package grants

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A list of another view, node or incarnation could let two nodes start one group.
func TestRememberedListsAreThoseOfTheView(t *testing.T) {
	var l lists
	for _, holder := range []string{"n1", "n2"} {
		view := &state.State{Nodes: map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}},
			Groups: map[string]*state.Group{"db": {Instances: map[string]*state.Instance{
				holder: {Held: true, State: state.Online, Incarnation: 1, Generation: 4}}}}}
		subjects := []lease.Subject{{Node: "n1", Incarnation: 1}, {Node: "n2", Incarnation: 1}, {Node: holder, Incarnation: 2}}
		for _, s := range slices.Repeat(subjects, 2) {
			var want []lease.Held
			if s.Node == holder && s.Incarnation == 1 {
				want = []lease.Held{{Group: "db", Generation: 4}}
			}
			got := l.of(view, s)
			if !slices.Equal(got, want) {
				t.Errorf("%s holds the group, and %v gets %v", holder, s, got)
			}
			clear(got) // a grant by mail changes its list
		}
	}
}
