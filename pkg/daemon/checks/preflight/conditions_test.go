package preflight

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// missing stands in for a process table that lacks what it says.
type missing string

func (m missing) Find(monitor.Search) (monitor.Presence, error) {
	return monitor.Presence{Missing: string(m)}, nil
}

func TestFailingConditionIsAdviceAndRunningProcessIsNoStep(t *testing.T) {
	c, d := membertest.New(t, "a", "b"), membertest.Definition("a", "b")
	c.Found(d)
	conditions.New(c.Member("a"), conditions.Checker{Processes: missing("")})
	conditions.New(c.Member("b"), conditions.Checker{Processes: missing("process haproxy is not running")})
	New(c.Member("b"), executor.Registry{})
	d.Conditions = []cluster.Condition{{Name: "web_check", Processes: []string{"haproxy"}}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "web", Nodes: []string{"a", "b"}, Conditions: []string{"web_check"}}}
	found, err := New(c.Member("a"), executor.Registry{}).Run(t.Context(), d, "web", false)
	want := []api.PreflightStep{{Node: "b", Problem: "condition web_check fails now: process haproxy is not running. " +
		"The cluster does not start it: start it on each node of the group, and at boot"}}
	if err != nil || len(found.Unchecked) > 0 || !slices.Equal(found.Steps, want) {
		t.Errorf("the preflight found %+v, %v", found, err)
	}
}
