package systemd_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A start by systemctl stands for the one at boot, because systemd checks the conditions of both alike.
func TestGuardedUnitStartsOnlyWhereItMay(t *testing.T) {
	m := newManager(t)
	x, r := m.executor(t), m.daemon(t, "db", "")
	program, err := os.Executable()
	check(t, err)
	if _, err := os.Stat(m.root(program)); err != nil { // this systemd has a /tmp of its own
		check(t, os.MkdirAll(m.root(program), 0o755))
	}
	check(t, os.Mkdir(m.root("/run/identity"), 0o700))
	starts := func(when string, want bool) {
		t.Helper()
		check(t, exec.CommandContext(t.Context(), m.systemctl, "start", "db").Run())
		if got := x.Probe(t.Context(), r).Status == executor.Running; got != want {
			t.Errorf("%s, the unit starts: %v", when, got)
		}
		expect(t, x.Stop(t.Context(), r), executor.Stopped, "")
	}
	guard := func(list ...executor.Guarded) { check(t, x.GuardStarts(t.Context(), list, "/run/identity")) }

	guard(executor.Guarded{Resource: r})
	starts("on a standby", false)
	expect(t, x.Start(t.Context(), r), executor.Running, "started in")
	expect(t, x.Stop(t.Context(), r), executor.Stopped, "")
	starts("after a release", false)
	guard(executor.Guarded{Resource: r, Free: true})
	starts("while the group is offline", true)
	guard(executor.Guarded{Resource: r})
	starts("once it is online elsewhere", false)
	guard()
	starts("after it has left the group", true)
	guard(executor.Guarded{Resource: r})
	check(t, os.Remove(m.root("/run/identity")))
	starts("after the node has left the cluster", true)
}
