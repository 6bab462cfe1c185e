//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The network configuration, an administrator or the kernel may remove resources from a running group or its node. One
// lab goes through each case in turn. Each loss is detected, reported once, and repaired.
func TestExternallyRemovedResourcesAreRestored(t *testing.T) {
	t.Parallel()
	const persistent = "10.77.1.201"
	w := begin(t, setup{networks: 2, noWatch: true, // one step of the test briefly gives the address to two nodes
		more: "persistent_ips:\n  - {name: adm, address: " + persistent + ", node: node1, network: net1}\n"})
	w.ask()
	const home = "node1"
	w.place(home)
	pid := w.appPID(home)
	has := func(node, address string) func() string {
		return func() string {
			if w.interfaceOf(node, address) == "" {
				return node + " does not have " + address
			}
			return ""
		}
	}
	soon := func(what string, missing func() string) {
		t.Helper()
		began := time.Now()
		if lacks := w.waitFor(5*time.Second, missing); lacks != "" {
			t.Fatalf("%s: after 5 s: %s", what, lacks)
		}
		t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
	}
	once := func(since uint64, kind, node string) {
		t.Helper()
		w.happened(since, kind, node)
		time.Sleep(time.Second) // a second event would have come by now
		var said []string
		for _, e := range w.events(since) {
			if e.Kind == kind {
				said = append(said, e.Sentence)
			}
		}
		t.Logf("%s: %s", kind, strings.Join(said, "\n    "))
		if len(said) != 1 {
			t.Errorf("%d events %s, one was expected", len(said), kind)
		}
	}
	unmoved := func(since uint64) {
		t.Helper()
		if now := w.appPID(home); now != pid || w.online(group) != home {
			t.Errorf("the group was touched: process %s, then %s", pid, now)
		}
		if e := w.find(since, "rg_move", ""); e != nil {
			t.Errorf("a needless move: %s", e.Sentence)
		}
	}

	since := w.lastEvent()
	w.must(home, "ip", "address", "del", service+"/24", "dev", "eth0")
	soon("the service address is back", has(home, service))
	check(t, w.probe.AwaitAnswer(w.ctx(), home))
	once(since, "resource_restored", home)
	unmoved(since)

	since = w.lastEvent()
	w.must(home, "ip", "address", "del", persistent+"/24", "dev", "eth0")
	soon("the persistent address is back", has(home, persistent))
	once(since, "resource_restored", home)

	// Imitate a reload of systemd-networkd: the node's own address is removed and added again, and the kernel drops its
	// secondaries. Only the first loss of an address is sure to have an event, because the history omits repetitions.
	since = w.lastEvent()
	w.must(home, "sh", "-c", "ip address del 10.77.1.1/24 dev eth0; ip address add 10.77.1.1/24 dev eth0")
	soon("both addresses are back after the network was configured anew", func() string { return has(home, service)() + has(home, persistent)() })
	check(t, w.probe.AwaitAnswer(w.ctx(), home))
	unmoved(since)

	// Add it by hand, on a node that does not hold the group.
	since = w.lastEvent()
	w.must("node2", "ip", "address", "add", service+"/24", "dev", "eth0")
	soon("the address is gone from the other node", func() string {
		if w.interfaceOf("node2", service) != "" {
			return "node2 has it still"
		}
		return ""
	})
	once(since, "foreign_resource", "node2")
	unmoved(since)

	// The application has files open, so its process keeps running when the mount is removed.
	since = w.lastEvent()
	w.must(home, "umount", "-l", "/app")
	soon("the application was started anew on its file system", func() string {
		now := w.run(home, "sh", "-c", "mountpoint -q /app && cat /run/app.pid").Stdout
		if now = strings.TrimSpace(now); now == "" || now == pid {
			return "process " + now + ", before " + pid
		}
		return ""
	})
	once(since, "resource_restored", home)
	pid = w.appPID(home)
	unmoved(since)

	// The kernel finds an error in the file system, and refuses further writes. Nothing signals that, so it is found by
	// the periodic check or, as here, by the check after the next mount.
	w.must(home, "mount", "-o", "remount,errors=remount-ro", "/app")
	source := w.must(home, "sh", "-c", "readlink /sys/dev/block/$(mountpoint -d /app)")
	trigger := filepath.Join("/sys/fs/ext4", filepath.Base(strings.TrimSpace(source)), "trigger_fs_error")
	since = w.lastEvent()
	check(t, os.WriteFile(trigger, []byte("a test"), 0o200))
	w.must(home, "mount", "-t", "tmpfs", "none", "/mnt")
	w.await("the group has moved", func() string {
		if at := w.find(since, "rg_move_complete", ""); at == nil || at.Node == home {
			return "it has not"
		}
		return ""
	})
	if e := w.happened(since, "server_down", home); !strings.Contains(e.Sentence, "file system app_fs on /app") {
		t.Errorf("the reason of the move: %s", e.Sentence)
	}
	// Imitate `nmcli connection down` and up: the whole network is gone for a while, and comes back without the
	// cluster's addresses.
	w.must(home, "ip", "address", "flush", "dev", "eth0")
	w.happened(since, "network_down", home)
	w.must(home, "ip", "address", "add", "10.77.1.1/24", "dev", "eth0")
	w.happened(since, "network_up", home)
	soon("the persistent address is back with its network", has(home, persistent))
	w.timeline(since)
	w.whole()
}
