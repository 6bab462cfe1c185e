package systemd_test

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A server that ignored SIGTERM outlived its stop, because only systemctl was killed, or its unit has SendSIGKILL=no.
// That holds back only a planned stop.
func TestOverdueStopKillsTheUnit(t *testing.T) {
	m := newManager(t)
	x := m.executor(t)
	for name, c := range map[string]struct {
		own string
		set time.Duration
	}{"set": {"900", time.Second}, "own": {"300ms", 0}} {
		r := m.unit(t, name, "Type=exec\nSendSIGKILL=no\nTimeoutStopSec="+c.own+
			"\nExecStart=/bin/sh -c 'trap \"\" TERM; sleep 1000 & : >/run/"+name+".deaf; exec sleep 1000'", "")
		r.App.StopTimeout = c.set
		expect(t, x.Start(t.Context(), r), executor.Running, "")
		waitFor(t, "it ignores SIGTERM", func() bool {
			_, err := os.Stat(m.root("/run/" + name + ".deaf"))
			return err == nil
		})
		ctx, hurry := executor.WithPatience(t.Context(), t.Context())
		began, lease := time.Now(), time.AfterFunc(3*time.Second, hurry)
		expect(t, x.Stop(ctx, r), executor.Stopped, "its processes were killed")
		if lease.Stop() {
			t.Errorf("unit %s was killed after %v, in a planned stop", name, time.Since(began))
		}
		expect(t, x.Start(t.Context(), r), executor.Running, "")
	}

	// The server needs longer to save its data than its limit allows.
	saves := m.unit(t, "saves", "Type=exec\nSendSIGKILL=no\nKillMode=mixed\nTimeoutStopSec=300ms\n"+
		"ExecStart=/bin/sh -c 'trap \"sleep 2; : >/run/saved; exit\" TERM; : >/run/saves; while :; do sleep 0.1; done'", "")
	expect(t, x.Start(t.Context(), saves), executor.Running, "")
	waitFor(t, "it handles SIGTERM", func() bool {
		_, err := os.Stat(m.root("/run/saves"))
		return err == nil
	})
	expect(t, x.Stop(t.Context(), saves), executor.Stopped, "")
	if _, err := os.Stat(m.root("/run/saved")); err != nil {
		t.Error("it has not saved its data: ", err)
	}

	// What such a unit controls runs elsewhere, and would outlive the kill.
	r := m.unit(t, "remote", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sleep 1000", "")
	r.App.StopTimeout = time.Second
	expect(t, x.Start(t.Context(), r), executor.Running, "")
	if res := x.Stop(t.Context(), r); res.Status == executor.Stopped || !errors.Is(res.Err, executor.ErrUnstoppable) {
		t.Errorf("%+v", res)
	}
}
