package resources

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// probedUnit can only be probed: a start or stop would panic.
type probedUnit struct {
	executor.Executor
	stopped atomic.Bool
}

func (u *probedUnit) Probe(context.Context, executor.Resource) executor.Result {
	if u.stopped.Load() {
		return executor.Result{Status: executor.Stopped}
	}
	return executor.Result{Status: executor.Running}
}

func TestStoppedUnitOfSuspendedGroupIsReportedAndNoAgentRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, unit := membertest.New(t, "n1"), &probedUnit{}
		show := func(suspended bool) {
			view := state.New()
			view.Definition = membertest.Definition("n1")
			view.Definition.ApplicationControllers = []cluster.ApplicationController{{Name: "web", Agent: "systemd:nginx"},
				{Name: "db", Agent: "ocf:heartbeat:mysql"}}
			view.Definition.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1"}, Applications: []string{"web", "db"}}}
			view.Groups = map[string]*state.Group{"g": {Suspended: suspended, Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true}}}}
			c.Show(view)
			c.Member("n1").Changed()
		}
		wk := New(c.Member("n1"), Needs{Executors: executor.Registry{executor.KindSystemd: unit, executor.KindOCF: strayedDisks{}}})
		wk.Go(wk.WatchUnwatched)
		for i, step := range []struct{ suspended, stopped, want bool }{{false, true, false}, {true, false, false}, {true, true, true},
			{true, false, false}, {true, true, true}, {false, true, false}} {
			unit.stopped.Store(step.stopped)
			show(step.suspended)
			time.Sleep(glanceEvery + time.Second)
			if got := wk.Concerns.All(wk.View()); (len(got) == 1 && got[0].Object == "web") != step.want || len(got) > 1 {
				t.Errorf("step %d: %+v", i, got)
			}
		}
	})
}
