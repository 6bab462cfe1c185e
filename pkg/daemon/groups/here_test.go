package groups

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A group counts as held if it runs, is starting or stopping, or is not known to be stopped.
func TestHeld(t *testing.T) {
	m := newNode(t, oneGroup(), nil)
	for name, g := range map[string]Group{
		"a-running":  {Known: nodeplan.LocalGroup{Started: 4}, Status: executor.Running, SeenAt: 1},
		"b-starting": {Job: resources.JobStart, Generation: 5},
		"c-stopping": {Job: resources.JobStop, Generation: 6},
		"d-unclear":  {Status: executor.Unknown, SeenAt: 1, Generation: 7},
		"e-stopped":  {Status: executor.Stopped, SeenAt: 1, Generation: 8},
		"f-unseen":   {Status: executor.Unknown},
		"g-probing":  {Job: resources.JobProbe, Status: executor.Stopped, SeenAt: 1},
	} {
		*m.Get(name) = g
	}
	if got, want := m.Held(), []Held{{"a-running", 4}, {"b-starting", 5}, {"c-stopping", 6}, {"d-unclear", 7}}; !slices.Equal(got, want) {
		t.Errorf("held: %+v", got)
	}
}

// A node that has not probed its group counts as possibly running it, and never as having stopped it.
func TestNothingRunsRequiresAllGroupsSeenStopped(t *testing.T) {
	for _, c := range []struct {
		what                           string
		g                              *Group
		mayRun, stopped, nothing, sure bool
	}{
		{"nothing is known", nil, true, false, false, false},
		{"it was seen stopped", &Group{SeenAt: 1, Status: executor.Stopped}, false, true, true, true},
		{"it was not seen clearly", &Group{SeenAt: 1, Status: executor.Unknown}, true, false, false, true},
		{"it runs", &Group{SeenAt: 1, Status: executor.Running, Known: nodeplan.LocalGroup{Started: 3}}, true, false, false, true},
		{"it is being started", &Group{Job: resources.JobStart}, true, false, false, true},
		{"it is being looked at", &Group{SeenAt: 1, Status: executor.Stopped, Job: resources.JobProbe}, true, false, false, false},
	} {
		view := oneGroup()
		m := newNode(t, view, nil)
		if c.g != nil {
			*m.Get("rg") = *c.g
		}
		mayRun, stopped := m.MayRun(view), m.AllStopped(view)
		if nothing, sure := m.NothingRuns(view); mayRun != c.mayRun || stopped != c.stopped || nothing != c.nothing || sure != c.sure {
			t.Errorf("%s: may run %v, all stopped %v, nothing runs %v, sure %v", c.what, mayRun, stopped, nothing, sure)
		}
	}
}
