//go:build linux

package e2e

import (
	"strings"
	"testing"
)

// The stop script waits for a file, so the release outlasts any lease.
func TestRestartOfDaemonDuringSlowReleaseKeepsNode(t *testing.T) {
	long(t)
	t.Parallel()
	m := founded(t, 3, "")[0]
	m.await("the service is online", m.runs)
	m.write("/etc/systemd/system/slow.service", "[Service]\nExecStart=/bin/sleep infinity\nTimeoutStopSec=100\n"+
		"ExecStop=/bin/sh -c 'touch /run/stopping; until [ -e /run/go-on ]; do sleep 0.2; done'\n")
	m.must("systemctl", "daemon-reload")
	m.must("clmgr", "add", "resource_group", "slow", "NODES="+m.name, "AGENT=systemd:slow")
	app := m.must("cat", "/run/shop.pid")
	m.shell("timeout 1 clmgr offline resource_group slow; timeout 60 sh -c 'until [ -e /run/stopping ]; do sleep 0.2; done'")
	m.must("systemctl", "restart", "holdfast")
	m.await("the new daemon takes part", m.takesPart)
	m.must("touch", "/run/go-on")
	m.await("the release has ended", func() string {
		return strings.TrimPrefix(strings.TrimSpace(m.must("clmgr", "-c", "-S", "-a", "STATE", "query", "resource_group", "slow")), "OFFLINE")
	})
	if now := m.must("cat", "/run/shop.pid"); now != app || m.wasReset() > 0 {
		t.Errorf("the other application's process was %s, and is %s after %d resets", app, now, m.wasReset())
	}
}

func TestNeitherBadNodeFileNorStopOfDaemonResetsNode(t *testing.T) {
	long(t)
	all := founded(t, 3, "")
	m := all[0]
	m.await("the service is online", m.runs)
	says := func(want, command string) {
		t.Helper()
		m.await(command+" says "+want, func() string {
			if out, _ := m.try("sh", "-c", command); !strings.Contains(out, want) {
				return "it says: " + out
			}
			return ""
		})
	}
	m.must("touch", "/run/same-boot")
	app := m.must("cat", "/run/shop.pid")
	m.must("cp", "/etc/holdfast/node.yaml", "/root/good")
	for line, why := range map[string]string{"prot: 1": "prot", "state_dir: /var/lib/other": "state_dir", "name: stranger": "stranger",
		"log_dir: /proc/none": "/proc/none"} {
		m.must("sh", "-c", "{ cat /root/good; echo '"+line+"'; } >/etc/holdfast/node.yaml; systemctl restart holdfast")
		says(why, "clmgr check -v")
	}
	m.must("cp", "/root/good", "/etc/holdfast/node.yaml")
	if now := m.must("cat", "/run/shop.pid"); now != app {
		t.Errorf("the application's process was %s, and is %s", app, now)
	}

	m.must("systemctl", "stop", "holdfast")
	all[1].await("the service has moved", all[1].runs)
	m.must("systemctl", "start", "holdfast")
	says("NORMAL", "clmgr -a STATE query node "+m.name)
	m.must("test", "-e", "/run/same-boot")
}

// After a power failure, one machine may boot long before the others.
func TestServicesStartOnMachineThatBootsFirst(t *testing.T) {
	long(t)
	all := founded(t, 3, "")
	first := all[0]
	first.write("/etc/systemd/system/holdfast-services.service.d/lab.conf", "[Service]\nEnvironment=HOLDFAST_PATIENCE=3\n")
	first.await("the log has a snapshot", func() string {
		if out := first.must("find", "/var/lib/holdfast", "-name", "state.bin"); out == "" {
			return "it has none"
		}
		return ""
	})
	first.must("clmgr", "offline", "cluster")
	together(all, func(m *machine) {
		if err := m.down("poweroff"); err != nil {
			t.Error(err)
		}
	})
	first.boot()
	first.must("systemctl", "start", "holdfast-services") // this waits for the boot's start
	together(all[1:], (*machine).boot)
	for _, m := range all {
		m.await("the machine is a node again", m.takesPart)
	}
}
