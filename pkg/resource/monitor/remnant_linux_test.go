package monitor

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A monitor without names watches the processes left by the start script. The application fails only when the last one
// exits.
func TestMonitorWithoutNamesWatchesStartedProcesses(t *testing.T) {
	app := newApplication(t, "hfmon-own")
	none := 0
	c := Config{Running: true, Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeProcess, RestartCount: &none, FailureAction: ActionFallover}},
		Own: func(context.Context) []int {
			app.mu.Lock()
			defer app.mu.Unlock()
			var pids []int
			for _, cmd := range app.cmds {
				pids = append(pids, cmd.Process.Pid)
			}
			return pids
		}}
	first, second := app.start(), app.start()
	if s, says := Look(t.Context(), c); s != StateUnknown || says != "" {
		t.Errorf("a look says %s (%s): who asks knows the processes himself", s, says)
	}
	_, events := watching(t, c)
	if err := first.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	settled(t, second.Process.Pid) // one is left, so nothing is reported
	if err := second.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if e := next(t, events, Died); !strings.Contains(e.Detail, "the last process of application") {
		t.Errorf("%+v", e)
	}
	if e := next(t, events, Failed); e.Action != ActionFallover {
		t.Errorf("%+v", e)
	}
}

// A start that leaves no process is reported but not restarted, because a service manager may run the application.
func TestStartWithoutProcessIsReportedNotRestarted(t *testing.T) {
	restarted := false
	c := Config{Running: true, Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeProcess, FailureAction: ActionFallover}},
		Own:     func(context.Context) []int { return nil },
		Cleanup: func(context.Context, string) error { restarted = true; return nil },
		Restart: func(context.Context, string) error { restarted = true; return nil }}
	w, events := watching(t, c)
	if e := next(t, events, Blind); !strings.Contains(e.Detail, "PROCESSES=") {
		t.Errorf("%+v", e)
	}
	w.Stop()
	if restarted {
		t.Error("it was restarted")
	}
}
