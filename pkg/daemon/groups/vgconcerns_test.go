package groups

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestOutdatedDisksPassFromHolderToHolder(t *testing.T) {
	instances := map[string]*state.Instance{}
	view := &state.State{Groups: map[string]*state.Group{"rg": {Instances: instances}}, Definition: &cluster.Definition{
		ResourceGroups: []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"a", "b"}, VolumeGroups: []string{"vg"}}}}}
	passes := func(c *vgConcerns, is state.InstanceState, generation uint64, want ...string) {
		t.Helper()
		instances[c.node] = &state.Instance{State: is, Held: is != state.Offline, Generation: generation}
		for source, list := range c.lists(view) {
			view.Concerns, _, _ = view.Concerns.Replace(c.node, source, list, time.Time{})
		}
		if got := c.outdated(view, "rg"); !slices.Equal(got, want) {
			t.Errorf("outdated: %v, want %v", got, want)
		}
	}
	a, b := newVGConcerns("a"), newVGConcerns("b")
	found := findingsOf(executor.Resource{Name: "vg", Group: "rg"}, "a", vgDegraded, executor.Result{},
		executor.MirrorState{Known: true, Disks: []executor.FaultyDisk{{ID: "B", Missing: true}}}, nil)
	found.generation = 1
	a.record("vg", found)
	passes(a, state.Online, 1, "B")
	a.record("vg", vgFindings{generation: 1}) // the volume group is closed
	passes(a, state.Offline, 1, "B")
	passes(newVGConcerns("a"), state.Offline, 1, "B") // after a boot
	passes(b, state.Offline, 0)
	passes(b, state.Acquiring, 2, "B")
	passes(b, state.Online, 2, "B")
	b.record("vg", vgFindings{generation: 2, known: true})
	passes(b, state.Online, 2)
	passes(b, state.Acquiring, 3) // a is dead, and its concern is still in the log
	passes(b, state.Online, 3)
	if passes(a, state.Offline, 1); len(view.Concerns) > 0 {
		t.Errorf("left: %v", view.Concerns)
	}
}
