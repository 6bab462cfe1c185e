package systemd_test

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Redis that loaded for 100 s was ended by systemd after 90 s at every attempt, whatever START_TIMEOUT said.
func TestLongerLimitsReachSystemd(t *testing.T) {
	m := newManager(t)
	x := m.executor(t)
	const slow = "TimeoutStartSec=500ms\nExecStartPre=/bin/sleep 2"
	t.Run("the unit's own, and then a retry's", func(t *testing.T) {
		r := m.daemon(t, "own", slow)
		if res := x.Start(t.Context(), r); !errors.Is(res.Err, executor.ErrTimeout) {
			t.Errorf("not a timeout: %+v", res)
		}
		r.LeastStart = time.Minute
		expect(t, x.Start(t.Context(), r), executor.Running, "started in")
	})
	t.Run("the definition's, despite an override, and only until the stop", func(t *testing.T) {
		r := m.daemon(t, "set", slow+"\nExecStop=/bin/sh -c 'sleep 2; : >/run/saved'")
		check(t, os.Mkdir(m.root("/etc/systemd/system/set.service.d"), 0o755))
		check(t, os.WriteFile(m.root("/etc/systemd/system/set.service.d/override.conf"), []byte("[Service]\nTimeoutSec=1\n"), 0o644))
		shows := func(want ...string) {
			t.Helper()
			out, err := exec.CommandContext(t.Context(), m.systemctl, "show", "set").Output()
			check(t, err)
			for _, line := range want {
				if !strings.Contains(string(out), line+"\n") {
					t.Error("systemd does not show ", line)
				}
			}
		}
		r.App.StartTimeout, r.App.StopTimeout = time.Minute, time.Minute
		expect(t, x.Start(t.Context(), r), executor.Running, "started in")
		shows("NeedDaemonReload=no")
		expect(t, x.Stop(t.Context(), r), executor.Stopped, "stopped in")
		if _, err := os.Stat(m.root("/run/saved")); err != nil {
			t.Error("the stop was cut short: ", err)
		}
		shows("NeedDaemonReload=no", "TimeoutStartUSec=1s", "TimeoutStopUSec=1s")
	})
	t.Run("a unit still extends a retry's", func(t *testing.T) {
		r := m.unit(t, "extends", "Type=notify\nNotifyAccess=all\nTimeoutStartSec=1\n"+
			"ExecStart=/bin/sh -c 'systemd-notify EXTEND_TIMEOUT_USEC=60000000; sleep 5; systemd-notify --ready; exec sleep 1000'", "")
		r.LeastStart = 3 * time.Second
		expect(t, x.Start(t.Context(), r), executor.Running, "started in")
	})
	t.Run("only a first start that works is spared", func(t *testing.T) {
		check(t, os.MkdirAll(m.root("/run/systemd/system.conf.d"), 0o755))
		check(t, os.WriteFile(m.root("/run/systemd/system.conf.d/limit.conf"), []byte("[Manager]\nDefaultTimeoutStartSec=8\n"), 0o644))
		check(t, exec.CommandContext(t.Context(), m.systemctl, "daemon-reload").Run())
		const busy = "ExecStartPre=-/usr/bin/timeout 10 /bin/sh -c 'exec cat /dev/zero >/dev/null'"
		expect(t, x.Start(t.Context(), m.daemon(t, "works", busy)), executor.Running, "started in")
		for name, service := range map[string]string{"idles": "ExecStartPre=/bin/sleep 20", "chosen": "TimeoutStartSec=3\n" + busy} {
			if res := x.Start(t.Context(), m.daemon(t, name, service)); !errors.Is(res.Err, executor.ErrTimeout) {
				t.Errorf("%s: not a timeout: %+v", name, res)
			}
		}
	})
}

// Redis wrote why it could not start into its own log, and the cause had only systemd's "exited with error code".
func TestFailedStartNamesTheLogs(t *testing.T) {
	m := newManager(t)
	r := m.unit(t, "quiet", "Type=oneshot\nExecStart=/bin/false\nReadWritePaths=-/var/lib/quiet -/var/log/quiet", "")
	expect(t, m.executor(t).Start(t.Context(), r), executor.Stopped, "so look in /var/log/quiet;")
}
