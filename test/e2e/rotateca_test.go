//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// Replacing the cluster's CA while a group serves causes no transition or lost lease. A node that is down blocks the
// rotation and is named, and the rotation resumes by itself when the node is back. A workstation keeps working, and its
// access file gets the new CA.
func TestCARotation(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 3, fence: true, noAutoBoot: true})
	w.ask()
	w.answersFrom("node1")
	w.clmgr("node1", "add", "client", "alice", "ROLE=admin", "FILE=/shared/alice.json")
	file := w.SharedPath("alice.json")
	before, err := client.ReadAccess(file)
	check(t, err)
	workstation := func() {
		t.Helper()
		r, err := w.Lab.Run(w.ctx(), lab.ClientNode, "env", "HOLDFAST_ACCESS="+file, "HOME=/nonexistent", filepath.Join(*binDir, "clRGinfo"))
		check(t, err)
		w.expect("the workstation", r, 0, group, "ONLINE")
	}

	leader := w.leader()
	down := "node3"
	if leader == down {
		down = "node2"
	}
	check(t, w.Crash(w.ctx(), down))
	w.nodesAre("DEAD", down)
	calm := &calm{term: w.seen().Cluster.Term, leader: leader, pid: w.appPID("node1"), since: w.lastEvent(), left: []string{down}}
	w.refused("node1", 1, []string{"it continues by itself", "node " + down + " is down", "WITHOUT=" + down}, "rotate", "ca")
	w.refused("node1", 1, []string{"node1 is up"}, "-f", "rotate", "ca", "WITHOUT=node1")
	check(t, w.Boot(w.ctx(), down))
	w.nodesAre("NORMAL")
	if out := w.clmgr(leader, "rotate", "ca"); !strings.Contains(out, "is in use; the old one was removed") {
		t.Errorf("rotate ca: %s", out)
	}
	w.undisturbed(calm)
	w.gossips("node1", 2)

	workstation()
	after, err := client.ReadAccess(file)
	check(t, err)
	if after.CA == before.CA || after.Key != before.Key {
		t.Error("the access file has the old CA still, or another key")
	}
	workstation()
	w.clmgr("node1", "verify", "cluster")
	w.undisturbed(calm)
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}
