//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"
)

// Three nodes keep each other's images, each on its own disk. A keeper's daemon is killed, its disk fills up, and it
// crashes. Each backup reports where its image is, and the files of the crashed node are restored.
func TestNodesKeepEachOthersImages(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("mounting file systems needs root")
	}
	w := begin(t, setup{noWatch: true})
	clmgr := func(status int, line string, want ...string) {
		t.Helper()
		r := w.run("node1", append([]string{"clmgr"}, strings.Fields(line)...)...)
		w.expect(line, r, status, want...)
	}
	clmgr(2, "add store vault NODES=node1,node2,node3 DIRECTORY=/run/vault", "DIRECTORY=/run/vault", "mount")
	for _, n := range w.nodes {
		w.must(n, "sh", "-ec", `mkdir /run/vault /run/conf /run/much; mount -t tmpfs -o size=300m vault /run/vault
hostname >/run/conf/name; head -c 3M /dev/urandom >/run/conf/data; head -c 100M /dev/zero >/run/much/data`)
	}
	clmgr(2, "add store vault NODES=node1 DIRECTORY=/run/vault", "no other node")
	clmgr(0, "add store vault NODES=node1,node2,node3 DIRECTORY=/run/vault")
	clmgr(2, "add backup much FILES=/run/much COPIES=3", "not enough nodes")
	clmgr(0, "add backup much FILES=/run/much COPIES=2 PARALLEL=3 COMPRESS=none")
	clmgr(0, "add backup conf FILES=/run/conf NODES=node1 BANDWIDTH=1")

	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = w.Lab.Run(w.ctx(), "node1", "clmgr", "start", "backup", "much") // the query shows the result
	}()
	if leases := w.leases(patience, done); leases.late > 0 || leases.looks == 0 {
		t.Errorf("leases while all nodes send images at full speed: %s", leases)
	}
	<-done
	clmgr(0, "query backup much", "kept on node2 and node3", "kept on node3 and node1", "kept on node1 and node2")
	clmgr(1, "start backup much", "no node can keep the image", "the store is full")

	// node2 has no image of this job yet, so it discovers the lack of space only while writing.
	clmgr(0, "add backup tight FILES=/run/conf NODES=node1")
	w.must("node2", "sh", "-c", "head -c 300M /dev/zero >/run/vault/filler; truncate -s -1M /run/vault/filler")
	clmgr(0, "start backup tight", "kept on node3")
	w.must("node2", "rm", "/run/vault/filler")
	for _, line := range []string{"restore image tight/node1/7 TO=/shared/none", "view image tight/node1/7",
		"delete image tight/node1/7", "test image nojob/node1/1 TO=/shared"} {
		clmgr(2, "-f "+line, "there is no image")
	}
	clmgr(2, "restore image tight/node1/1 FILES=/run/missing TO=/shared/none", "no such file")

	result := w.startBackup("node1", "conf")
	check(t, w.Kill(w.ctx(), "node2", "agent"))
	w.expect("a backup whose keeper is killed", <-result, 0, "SUCCESS node1")
	w.whole()
	w.await("the keeper removes the incomplete image", func() string {
		return w.must("node2", "find", "/run/vault", "-name", "*.incomplete")
	})

	since := w.lastEvent()
	check(t, w.Crash(w.ctx(), "node2"))
	w.happened(since, "node_dead", "node2")
	clmgr(0, "modify backup conf BANDWIDTH=")
	clmgr(0, "start backup conf", "kept on node3")
	clmgr(0, "view image much/node2/1", "/run/much/data")
	clmgr(0, "test image much/node1/1 TO=/shared", "is proven")
	clmgr(0, "restore image much/node2/1 TO=/shared/back")
	w.must("node1", "cmp", "/run/much/data", "/shared/back/run/much/data")
	clmgr(0, "query image", "proven, on node3", "node2: it is down")
}
