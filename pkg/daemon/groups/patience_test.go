package groups

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// saving is an application whose stop lasts for as long as it may.
type saving struct {
	executor.Executor
	killed atomic.Bool
}

func (s *saving) Probe(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: executor.Stopped}
}

func (s *saving) Stop(ctx context.Context, _ executor.Resource) executor.Result {
	wait, cancel := executor.WhilePatient(ctx)
	defer cancel()
	<-wait.Done()
	s.killed.Store(executor.InHaste(ctx))
	return executor.Result{Status: executor.Stopped}
}

func TestOnlyAPlannedStopIsPatientAndOnlyWhileTheLeaseLasts(t *testing.T) {
	for name, c := range map[string]struct {
		stop               nodeplan.LocalAction
		suspended, patient bool
	}{
		"the log asks for it":                {stop: nodeplan.LocalAction{Since: 5}, patient: true},
		"a suspended group's node goes down": {suspended: true, patient: true},
		"the node gives it up":               {},
	} {
		synctest.Test(t, func(t *testing.T) {
			app, view := &saving{}, oneGroup()
			view.Groups["rg"].Suspended, c.stop.Group, c.stop.Generation = c.suspended, "rg", 7
			m := newNode(t, view, app)
			m.OnLoop(func() { m.StopLocal(view, c.stop) })
			if synctest.Wait(); app.killed.Load() == c.patient {
				t.Errorf("%s: killed at once: %v", name, app.killed.Load())
			}
			m.leaseOver.Store(true)
			m.OnLoop(func() { m.HurryEvents(m.Now()) })
			if synctest.Wait(); !app.killed.Load() {
				t.Errorf("%s: the stop outlasts the lease", name)
			}
		})
	}
}
