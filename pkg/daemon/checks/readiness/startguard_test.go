package readiness

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// guard stands in for the executor of units, and notes what it is told to guard.
type guard struct {
	executor.Executor
	told string
}

func (g *guard) GuardStarts(_ context.Context, list []executor.Guarded, _ string) error {
	g.told = "guards"
	for _, x := range list {
		g.told += fmt.Sprint(" ", x.Name, " free=", x.Free)
	}
	return nil
}

func TestOnlyTheEnabledUnitOfAManagedGroupIsGuarded(t *testing.T) {
	unit := func(group, name string) item {
		return item{Kind: executor.KindSystemd, Group: group, Name: name,
			App: &cluster.ApplicationController{Name: name, Agent: "systemd:" + name + ".service"}}
	}
	for name, c := range map[string]struct {
		change func(*state.Group, *executor.Report)
		want   string
	}{
		"another node has it":           {func(*state.Group, *executor.Report) {}, "guards db free=false"},
		"offline":                       {func(g *state.Group, _ *executor.Report) { g.Instances = nil }, "guards db free=true"},
		"suspended":                     {func(g *state.Group, _ *executor.Report) { g.Suspended = true }, "guards"},
		"unmanaged":                     {func(g *state.Group, _ *executor.Report) { g.Instances["n1"].State = state.Unmanaged }, "guards"},
		"disabled":                      {func(_ *state.Group, r *executor.Report) { r.Warnings = nil }, "guards"},
		"another group's unit needs it": {func(_ *state.Group, r *executor.Report) { r.StopsToo = []string{"systemd:web.service"} }, "guards"},
		"systemd does not answer":       {func(_ *state.Group, r *executor.Report) { r.Status = executor.Unknown }, ""},
	} {
		view, x := viewOf(shop(), "n1"), &guard{}
		reports := []executor.Report{{Status: executor.Stopped, Warnings: []executor.Warning{{Kind: executor.StartsAtBoot}}}, {Status: executor.Running}}
		c.change(view.Groups["shop"], &reports[0])
		rd := New(membertest.New(t, "n2").Member("n2"), Needs{Executors: executor.Registry{executor.KindSystemd: x}, Identity: "/identity"})
		if rd.guardStarts(t.Context(), view, []item{unit("shop", "db"), unit("other", "web")}, reports); x.told != c.want {
			t.Errorf("%s: %q", name, x.told)
		}
	}
}
