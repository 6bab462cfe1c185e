//go:build linux

package e2e

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The update's program installs Holdfast's own packages, which restarts the daemon, and then systemd reboots the
// machine. A client queries the service throughout.
func TestUpdateOfSystemdMachines(t *testing.T) {
	long(t)
	all := founded(t, 3, "")
	for _, m := range all {
		m.write("/root/patch", "#!/bin/sh -e\ncd /mnt/outside/"+newVersion+
			"\ndpkg -i holdfast-client_*.deb holdfast_*.deb\necho once >>/root/patched\nexit 100\n")
		m.must("chmod", "755", "/root/patch")
		// With the backend lab in its file, the next daemon would reset the machine instead of running shutdown.
		m.write("/etc/holdfast/node.yaml", "deadman: {backend: reboot}\n")
	}
	all[0].await("the shop runs", all[0].runs)
	longestWait := func(during func()) time.Duration {
		client := ask(all[0], shopTarget)
		during()
		r := client.report()
		longest := r.Threshold
		for _, o := range r.Outages {
			longest = max(longest, o.Length)
		}
		if r.Answers == 0 {
			t.Errorf("the client got no answer: %+v", r)
		}
		return longest
	}
	move := longestWait(func() {
		for _, node := range []string{"node2", "node3", "node1"} {
			all[0].must("clmgr", "move", "resource_group", "shop_rg", "NODE="+node)
		}
	})
	update := longestWait(func() {
		all[0].must("clmgr", "--no-wait", "update", "cluster", "COMMAND=/root/patch", "SOAK=1")
		for range all {
			all[0].await("a machine reboots", func() string { return bootNext(all) })
		}
		all[0].await("the update succeeds", func() string {
			var u api.Update
			out, _ := all[0].try("clmgr", "-o", "json", "query", "update")
			if json.Unmarshal([]byte(out), &u) != nil || u.State != "success" {
				return "it shows: " + out
			}
			return ""
		})
	})
	if update > move+2*time.Second { // a failover without a fence device takes far longer
		t.Errorf("the client had no answer for %v; a planned move takes %v", update, move)
	}
	for _, m := range all {
		if ran := m.must("cat", "/root/patched"); ran != "once\n" || m.wasReset() > 0 || m.twice() != "" {
			t.Errorf("%s: the program ran %q; %d resets; %s", m.name, ran, m.wasReset(), m.twice())
		}
	}
}

// bootNext acts as the firmware of the machine whose systemd has exited. It runs nothing on the others, because a
// process that has entered a machine from outside can keep it from stopping.
func bootNext(all []*machine) string {
	for _, m := range all {
		select {
		case <-m.gone:
			m.disarm()
			m.boot()
			return ""
		default:
		}
	}
	return "all machines run"
}
