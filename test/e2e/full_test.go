//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// The nodes have one small disk for state and logs. Neither an application that prints endlessly nor a disk that hangs
// briefly does any harm. When the serving node's disk fills up, the group moves cleanly and the node stays up, even if
// its daemon is killed just then. The node comes back when there is space.
func TestFullStateDisks(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting file systems needs root")
	}
	need(t, "mkfs.ext4")
	need(t, "fsfreeze")
	t.Parallel()
	w := begin(t, setup{bare: true, noWatch: true, body: `application_controllers:
  - {name: loud, start_script: /bin/sh, start_args: [/shared/loud.sh], stop_script: /bin/true}
  - {name: calm, start_script: /bin/sh, start_args: [/shared/calm.sh], stop_script: /bin/true}
resource_groups:
  - {name: loud_rg, nodes: [node2, node3], startup: OHN, fallover: FNPN, fallback: NFB, applications: [loud]}
  - {name: calm_rg, nodes: [node1, node2, node3], startup: OHN, fallover: FNPN, fallback: NFB, applications: [calm]}
`})
	for name, text := range map[string]string{
		"cluster.yaml": w.definition(false),
		"loud.sh":      "while :; do head -c 8000000 /dev/zero; sleep 0.2; done &\n",
		"calm.sh":      "sleep 1000000 &\n",
	} {
		check(t, os.WriteFile(w.SharedPath(name), []byte(text), 0o644))
	}
	for _, n := range w.nodes {
		w.smallDisk(n, 200)
	}
	w.found()
	w.onlineOn("loud_rg", "node2")
	w.onlineOn("calm_rg", "node1")
	boots := map[string]int{}
	for _, n := range w.nodes {
		boots[n] = w.boots(n)
	}
	w.await("the application has printed more than is kept", func() string {
		return w.run("node2", "ls", "/var/log/holdfast/output/loud_rg.application.loud.log.old").Stderr
	})
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) { // 400 MB of output on a 200 MB disk
		if free := w.freeOn("node2"); free < 40<<20 {
			t.Fatalf("%d bytes are left on the disk of node2", free)
		}
	}

	// Nothing moves when the disk of the node that leads and serves hangs briefly and repeatedly.
	w.must("node1", "sh", "-ec", "for i in 1 2 3 4 5 6 7 8; do fsfreeze -f /run/small; sleep 0.7; fsfreeze -u /run/small; sleep 0.4; done")
	w.onlineOn("calm_rg", "node1")

	since := w.lastEvent()
	w.run("node1", "dd", "if=/dev/zero", "of=/var/lib/holdfast/stuff", "bs=64k") // ends when the disk is full
	if free := w.freeOn("node1"); free > 4<<20 {
		t.Fatalf("%d bytes are left on the disk of node1: it is not full", free)
	}
	w.happened(since, "state_disk_full", "node1")
	w.await("the group has left the full node", func() string {
		if st := w.view(); st != nil && !strings.Contains(groupStates(st), "calm_rg") {
			return groupStates(st)
		}
		if on := w.online("calm_rg"); on == "node1" {
			return "it is still there"
		}
		return ""
	})
	before := w.instance("node1")
	check(t, w.Kill(w.ctx(), "node1", "agent"))
	w.await("the daemon is back on the full disk", func() string {
		if now := w.instance("node1"); now == "" || now == before {
			return "not yet"
		}
		return ""
	})
	w.nodesAre("NORMAL", w.nodes...)
	if out := w.clmgr("node3", "query", "cluster", "-a", "WARNINGS"); !strings.Contains(out, "state directory") {
		t.Errorf("another node does not warn: %s", out)
	}

	since = w.lastEvent()
	w.must("node1", "rm", "/var/lib/holdfast/stuff")
	w.happened(since, "state_disk_restored", "node1")
	w.clmgr("node1", "move", "resource_group", "calm_rg", "NODE=node1")
	w.onlineOn("calm_rg", "node1")
	w.onlineOn("loud_rg", "node2")
	for _, n := range w.nodes {
		if now := w.boots(n); now != boots[n] {
			t.Errorf("%s was reset: boot %d, then %d", n, boots[n], now)
		}
	}
}

// smallDisk gives a node that is not yet in a cluster one file system of mib MiB for its state and its logs. It is lost
// when the node reboots.
func (w *world) smallDisk(node string, mib int) {
	w.t.Helper()
	before := w.instance(node)
	w.must(node, "sh", "-ec", fmt.Sprintf(`mkdir -p /run/small
truncate -s %dM /shared/$(hostname).img
mkfs.ext4 -q /shared/$(hostname).img
mount -o loop /shared/$(hostname).img /run/small
for d in lib log; do mkdir /run/small/$d; mount --bind /run/small/$d /var/$d/holdfast; done`, mib))
	check(w.t, w.Kill(w.ctx(), node, "agent"))
	w.await("the daemon of "+node+" uses its small disk", func() string {
		if now := w.instance(node); now == "" || now == before {
			return "not yet"
		}
		return ""
	})
}

// freeOn returns the free bytes in the file system of the node's state.
func (w *world) freeOn(node string) int64 {
	w.t.Helper()
	blocks, err := strconv.ParseInt(strings.TrimSpace(w.must(node, "stat", "-f", "-c", "%a", "/var/lib/holdfast")), 10, 64)
	check(w.t, err)
	return blocks * 4096
}

// found creates the cluster in a bare lab from the definition in /shared/cluster.yaml, and starts its services.
func (w *world) found() {
	w.t.Helper()
	var founded struct {
		Tokens []struct{ Node, Token string }
	}
	check(w.t, json.Unmarshal([]byte(w.clmgr(w.nodes[0], "-o", "json", "add", "cluster", "FILE=/shared/cluster.yaml")), &founded))
	for _, tok := range founded.Tokens {
		w.clmgr(tok.Node, "join", "cluster", "TOKEN="+tok.Token)
	}
	if len(w.nodes) == 2 && w.setup.disk != "" {
		w.clmgr(w.nodes[0], "-f", "format", "repository")
	}
	w.clmgr(w.nodes[0], "online", "cluster")
	w.whole()
}
