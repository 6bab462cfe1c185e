package systemd_test

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestCleanupLetsAnAdministratorsRestartFinish(t *testing.T) {
	m := newManager(t)
	x := m.executor(t)
	r := m.unit(t, "server", "ExecStartPre=/bin/sleep 4\nExecStart=/bin/sleep 1000", "")
	m.do(t, "restart", "--no-block", "server")
	waitFor(t, "the unit is starting", func() bool { return x.Probe(t.Context(), r).Status == executor.Degraded })
	for _, want := range []executor.Status{executor.Running, executor.Stopped} { // the second finds no job
		check(t, x.Cleanup(t.Context(), r, ""))
		if res := x.Probe(t.Context(), r); res.Status != want {
			t.Fatalf("%+v, want %s", res, want)
		}
	}
}

func TestRequestedStartIsToldFromRestartAfterCrash(t *testing.T) {
	m := newManager(t)
	x := m.executor(t)
	r := m.unit(t, "server", "ExecStartPre=/bin/sleep 1\nExecStart=/bin/sleep 1000\nRestart=always", "")
	for range 2 { // the second request follows a crash
		asked := time.Now()
		m.do(t, "restart", "--no-block", "server")
		if since := x.AwaitRequestedStart(t.Context(), r); !since.After(asked) {
			t.Fatalf("restarted at %v, but it runs since %v", asked, since)
		}
		old, _ := x.MainProcess(t.Context(), r)
		m.do(t, "kill", "--signal=KILL", "--kill-who=main", "server")
		waitFor(t, "systemd has restarted it", func() bool {
			pid, _ := x.MainProcess(t.Context(), r)
			return pid != 0 && pid != old
		})
		if since := x.AwaitRequestedStart(t.Context(), r); !since.IsZero() {
			t.Fatal("a crash counts as a request")
		}
	}
}
