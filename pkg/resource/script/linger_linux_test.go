package script_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
)

// saver starts an application whose server runs the trap on SIGTERM. The lines in beside start its helpers.
func (w world) saver(t *testing.T, trap, beside, stop string) executor.Resource {
	r := w.app(t, "db", "cd "+w.dir+"; "+beside+"\n(trap '"+trap+`' TERM; : >ready
		while :; do sleep 0.1; done) & echo $! >pid; until [ -e ready ]; do sleep 0.01; done`, "cd "+w.dir+"; "+stop)
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	return r
}

func (w world) saved() bool {
	_, err := os.Stat(w.dir + "/saved")
	return err == nil
}

func TestPlannedStopLetsTheApplicationSave(t *testing.T) {
	for name, c := range map[string]struct {
		trap, beside, stop string
		limit              time.Duration
	}{
		"it sleeps, and a second signal would abort it": {"trap - TERM; sleep 6 && : >saved; exit", idle + " &", "kill $(cat pid)", 14 * time.Second},
		"it leaves the work to a child":                 {"(sleep 2 && : >saved) & exit", "", "kill $(cat pid)", time.Minute},
		"the stop script tells it nothing":              {"sleep 1 && : >saved; exit", "", "rm pid", 6 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			onBothSystems(t, func(t *testing.T, w world) {
				var told []string
				w.x = script.New(script.Options{Runner: w.run, TellKilled: func(_ executor.Resource, s string) { told = append(told, s) }})
				r := w.saver(t, c.trap, c.beside, c.stop)
				r.App.StopTimeout = c.limit
				expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
				if !w.saved() || len(told) > 0 {
					t.Errorf("saved: %v, and the history says %q", w.saved(), told)
				}
			})
		})
	}
}

func TestStopDoesNotWaitForProcessesThatNobodyHasTold(t *testing.T) {
	for _, beside := range []string{idle + " &", "while :; do sleep 0.1; done &"} {
		w := newWorld(t, "", nil)
		r := w.saver(t, "exit", beside, "kill $(cat pid)")
		r.App.StopTimeout = time.Hour
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		if expect(t, w.x.Stop(ctx, r), executor.Stopped, ""); ctx.Err() != nil {
			t.Errorf("the stop has waited for %q", beside)
		}
		cancel()
	}
}

func TestEmptyStopScriptLeavesTheSignalToTheCluster(t *testing.T) {
	w := newWorld(t, "", nil)
	r := w.saver(t, ": >saved; exit", "", "")
	r.App.StopScript, r.App.StopTimeout = executortest.Script(t, w.dir, "empty", "# nothing to do\nexit 0"), time.Hour
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if expect(t, w.x.Stop(ctx, r), executor.Stopped, ""); !w.saved() {
		t.Error("it got no SIGTERM")
	}
}

func TestPatienceEnds(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		var told []string
		w.x = script.New(script.Options{Runner: w.run, TellKilled: func(_ executor.Resource, s string) { told = append(told, s) }})
		r := w.saver(t, ":", "", "kill $(cat pid)")
		r.App.StopTimeout = time.Hour

		life, end := context.WithTimeout(t.Context(), time.Second)
		defer end()
		ctx, hurry := executor.WithPatience(t.Context(), life)
		defer hurry()
		if res := w.x.Stop(ctx, r); res.Err == nil || len(w.x.Living(r)) == 0 {
			t.Errorf("a daemon that ends has killed the application: %+v", res)
		}

		ctx, hurry = executor.WithPatience(t.Context(), t.Context())
		defer time.AfterFunc(time.Second, hurry).Stop() // the lease ends
		expect(t, w.x.Stop(ctx, r), executor.Stopped, "")

		must(t, os.Remove(w.dir+"/ready"))
		expect(t, w.x.Start(t.Context(), r), executor.Running, "")
		r.App.StopTimeout = time.Second
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		if len(w.x.Living(r)) > 0 || len(told) != 2 {
			t.Errorf("the processes %v are left, and the history says %q", w.x.Living(r), told)
		}
	})
}
