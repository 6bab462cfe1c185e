package systemd_test

import "testing"

func TestMainProcessTellsCrashFromStop(t *testing.T) {
	m := newManager(t)
	x := m.executor(t)
	r := m.unit(t, "server", "ExecStart=/bin/sleep 1000\nRestart=always", "")
	expectProcess := func(when string, want bool) {
		t.Helper()
		if pid, failed := x.MainProcess(t.Context(), r); (pid != 0) != want || failed {
			t.Errorf("%s: process %d, failed %v", when, pid, failed)
		}
	}
	check(t, x.Start(t.Context(), r).Err)
	expectProcess("after a start", true)
	m.do(t, "stop", "server")
	expectProcess("after a stop", false)

	m.do(t, "start", "server")
	m.do(t, "kill", "--signal=KILL", "server")
	waitFor(t, "the unit has failed", func() bool {
		_, failed := x.MainProcess(t.Context(), r)
		return failed
	})
}
