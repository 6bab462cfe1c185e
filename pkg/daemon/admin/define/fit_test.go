package define

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// installedUnits stands in for a systemd that knows only some units.
type installedUnits struct {
	executor.Executor
	agents []string
}

func (x installedUnits) Validate(_ context.Context, r executor.Resource) error {
	if slices.Contains(x.agents, r.App.Agent) {
		return nil
	}
	return &executor.MissingError{Err: errors.New("systemd does not know the unit")}
}

func TestUnitsAreCheckedOnGroupNodes(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	with := func(agents ...string) Needs {
		return Needs{Executors: executor.Registry{executor.KindSystemd: installedUnits{agents: agents}}}
	}
	m := New(c.Member("n1"), with("systemd:both", "systemd:first"))
	New(c.Member("n2"), with("systemd:both"))
	app := func(unit string, nodes ...string) *cluster.Definition {
		d := membertest.Definition("n1", "n2")
		d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", Agent: "systemd:" + unit}}
		if len(nodes) > 0 {
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: nodes, Applications: []string{"app"}}}
		}
		return d
	}
	slower, waived := app("first", "n1", "n2"), app("first", "n1", "n2")
	slower.ApplicationControllers[0].StopTimeout = 1e9
	waived.Waivers = []cluster.Waiver{{Name: "w", Check: "V1210", Node: "n2"}}
	for what, tc := range map[string]struct {
		before, after *cluster.Definition
		refused       bool
	}{
		"in no group, on no node":    {nil, app("none"), true},
		"in no group, on one node":   {nil, app("first"), false},
		"joins a group of that node": {app("first"), app("first", "n1"), false},
		"joins a group of both":      {app("first"), app("first", "n1", "n2"), true},
		"its group gets a node":      {app("first", "n1"), app("first", "n1", "n2"), true},
		"another unit":               {app("both", "n1", "n2"), app("first", "n1", "n2"), true},
		"an old fault":               {app("first", "n1", "n2"), slower, false},
		"a waiver":                   {app("first"), waived, false},
	} {
		if err := m.fits(t.Context(), tc.before, tc.after, "", false); (err != nil) != tc.refused {
			t.Errorf("%s: %v", what, err)
		}
	}
	c.Cut("n2", true)
	if err := m.fits(t.Context(), nil, app("first", "n1", "n2"), "", false); err != nil {
		t.Errorf("a node that is down refuses a change: %v", err)
	}
}

// debianUnits stands in for a systemd whose unit db only starts db@main.
type debianUnits struct{ installedUnits }

func (debianUnits) Preflight(_ context.Context, r executor.Resource) executor.Preflight {
	if r.App.Agent != "systemd:db" {
		return executor.Preflight{}
	}
	return executor.Preflight{Umbrella: true, Instead: []string{"systemd:db@main.service"}}
}

func TestGroupDoesNotGainAnUmbrellaUnit(t *testing.T) {
	c := membertest.New(t, "n1")
	c.Found(membertest.Definition("n1"))
	units := debianUnits{installedUnits{agents: []string{"systemd:db", "systemd:db@main"}}}
	m := New(c.Member("n1"), Needs{Executors: executor.Registry{executor.KindSystemd: units}})
	app := func(unit string, monitors ...string) *cluster.Definition {
		d := membertest.Definition("n1")
		d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "mon", Type: "process"}}
		d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", Agent: "systemd:" + unit, Monitors: monitors}}
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1"}, Applications: []string{"app"}}}
		return d
	}
	for what, tc := range map[string]struct {
		before, after  *cluster.Definition
		force, refused bool
	}{
		"replaces its part":            {app("db@main"), app("db"), false, true},
		"replaces its part, monitored": {app("db@main", "mon"), app("db", "mon"), false, true},
		"forced":                       {app("db@main"), app("db"), true, false},
		"new":                          {nil, app("db"), false, true},
		"new, monitored":               {nil, app("db", "mon"), false, false},
		"the group had it before":      {app("db.service"), app("db"), false, false},
		"replaced by its part":         {app("db"), app("db@main"), false, false},
	} {
		if err := m.fits(t.Context(), tc.before, tc.after, "", tc.force); (err != nil) != tc.refused {
			t.Errorf("%s: %v", what, err)
		}
	}
}
