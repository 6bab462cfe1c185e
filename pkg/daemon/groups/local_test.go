package groups

import (
	"maps"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestLocalShowsEachChange(t *testing.T) {
	view := oneGroup()
	n := newNode(t, view, &unlicensed{})
	for _, step := range []struct {
		name   string
		change func()
	}{
		{"a new group", func() { n.Get("rg") }},
		{"a probe", func() { n.Get("rg").Status, n.Get("rg").SeenAt = executor.Running, 1 }},
		{"a start", func() { n.Get("rg").Known.Started = 3 }},
		{"a failed application", func() { n.Get("rg").Watch = &watch{Generation: 3, Failed: "it has ended"} }},
		{"a job", func() { n.Get("rg").Job = resources.JobStop }},
		{"a tombstone", func() { _ = n.tombstones.Write("rg", 3) }},
		{"a definition", func() {
			view = oneGroup()
			view.Definition.ResourceGroups[0].Applications = nil
		}},
	} {
		before := n.Local(view)
		if step.change(); maps.Equal(before, n.Local(view)) {
			t.Errorf("%s is not shown", step.name)
		}
	}
}
