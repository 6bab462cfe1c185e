package groups

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

func TestDiskMarksAreOverriddenOnlyIfHolderIsGone(t *testing.T) {
	marked := func(kind state.MarkKind) map[string]*state.Mark { return map[string]*state.Mark{"n1": {Kind: kind}} }
	for name, c := range map[string]struct {
		group state.Group
		want  bool
	}{
		"a planned move":                    {state.Group{}, false},
		"a death":                           {state.Group{Unreleased: "n1 is dead: proof fenced"}, true},
		"a failure of the running group":    {state.Group{Tried: []string{"n1", "n2"}, Marks: marked(state.MarkApplication)}, true},
		"a refused acquisition":             {state.Group{Tried: []string{"n1"}, Marks: marked(state.MarkAcquisition)}, false},
		"a failure before it ran elsewhere": {state.Group{Marks: marked(state.MarkApplication)}, false},
	} {
		if got := lastHolderGone(&c.group); (got != "") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
