package systemd_test

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/executor"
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
