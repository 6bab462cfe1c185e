//go:build linux

package e2e

import (
	"strings"
	"testing"
)

// An armed deadman refuses to stop. Its unit must start again all the same, because the daemon's start waits for it.
func TestRestartOfArmedDeadmanKeepsNode(t *testing.T) {
	long(t)
	m := founded(t, 3, "")[0]
	m.await("the service is online", m.runs)
	pid := func() string { return m.must("systemctl", "show", "-p", "MainPID", "--value", "holdfast-deadman") }
	deadman, app := pid(), m.must("cat", "/run/shop.pid")
	for _, command := range []string{
		"systemctl restart holdfast-deadman",
		"systemctl restart holdfast-deadman holdfast",
		"systemctl stop holdfast-deadman; systemctl restart holdfast",
	} {
		m.must("sh", "-c", command)
		m.await("the service is online", m.runs)
		if now := pid(); now != deadman {
			t.Fatalf("after %q the unit's process is %s, not %s", command, now, deadman)
		}
	}
	m.must("sh", "-c", "systemctl stop holdfast-deadman; systemctl start holdfast-deadman && systemctl kill --signal=KILL holdfast-deadman")
	m.await("a new deadman has taken over", func() string {
		if now := pid(); now == deadman || strings.TrimSpace(now) == "0" {
			return "the unit's process is " + now
		}
		return m.runs()
	})
	if now := m.must("cat", "/run/shop.pid"); now != app {
		t.Errorf("the application's process was %s, and is %s", app, now)
	}
}
