//go:build linux

package e2e

import (
	"strings"
	"testing"
)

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
