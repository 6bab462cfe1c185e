package monitor

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestAgentIsProbedAfterCrashButNotDuringRestart(t *testing.T) {
	app := newApplication(t, "hfmon-crash")
	first, second := app.start(), app.start()
	var pid, looks, queries atomic.Int64
	var failed atomic.Bool
	pid.Store(int64(first.Process.Pid))
	none := 0
	_, events := watching(t, Config{Running: true,
		Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeAgent, MonitorInterval: time.Hour, RestartCount: &none, FailureAction: ActionFallover}},
		MainProcess: func(context.Context) (int, bool) {
			defer queries.Add(1)
			return int(pid.Load()), failed.Load()
		},
		Look: func(context.Context, int) (State, string) {
			defer looks.Add(1)
			if failed.Load() {
				return StateStopped, "failed"
			}
			return StateRunning, ""
		}})
	until := func(done func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !done(); <-time.After(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the service manager was asked %d times, and the agent %d times", queries.Load(), looks.Load())
			}
		}
	}
	kill := func(p interface{ Kill() error }) {
		t.Helper()
		if err := p.Kill(); err != nil {
			t.Fatal(err)
		}
	}

	settled(t, first.Process.Pid)
	pid.Store(0)
	kill(first.Process)
	until(func() bool { return queries.Load() >= 3 && looks.Load() > 0 })
	pid.Store(int64(second.Process.Pid))
	settled(t, second.Process.Pid)
	if n := looks.Load(); n != 1 {
		t.Errorf("the agent was asked %d times, although the application was only restarted", n)
	}

	failed.Store(true)
	kill(second.Process)
	next(t, events, Died) // an hour before its next check
}
