//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// On paper, the fire drill touches nothing and knows when a second failure would be fatal. With a plan, it really
// breaks things and then restores everything.
func TestDrill(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{fence: true, share: map[string]string{
		"plan": "# one of each kind\nRG_MOVE, " + group + ", ANY, it leaves\nSERVER_DOWN, ANY, app, -, killed\nCLSTRMGR_KILL, node2, unnoticed\nNODE_DOWN_TAKEOVER, node3, away\n",
		"bad":  "NODE_UP,node1\nVG_DOWN,x\nWAIT,soon\n"}})
	w.onlineOn(group, "node1")
	for _, node := range w.nodes {
		w.happened(0, "node_up_complete", node) // the last event of a start
	}
	since := w.lastEvent()
	if out := w.clmgr("node2", "test", "cluster"); !strings.Contains(out, "Every group survives the loss of any one node") {
		t.Errorf("a healthy cluster: %s", out)
	}
	w.clmgr("node2", "test", "deadman")
	if e := w.events(since); len(e) > 0 {
		t.Errorf("a look has left something in the history: %+v", e)
	}
	w.refused("node2", 2, []string{"bad:2: ", "bad:3: ", "nothing was changed"}, "test", "cluster", "PLAN=/shared/bad")
	w.refused("node2", 3, []string{"in a script, use -f"}, "test", "cluster", "PLAN=/shared/plan")
	out := w.clmgr("node2", "-f", "test", "cluster", "PLAN=/shared/plan")
	if !strings.Contains(out, "4 of 4 tests passed") || !strings.Contains(out, "as they were before") {
		t.Error(out)
	}
	w.onlineOn(group, "node1")
	w.nodesAre(api.NodeNormal)
	if log := w.must("node2", "clmgr", "view", "log", "cl_testtool.log"); strings.Count(log, "Test Completion Status: PASSED") != 4 {
		t.Error(log)
	}
	check(t, w.Crash(w.ctx(), "node3"))
	w.nodesAre(api.NodeDead, "node3")
	w.refused("node2", 1, []string{"NOWHERE", "NOT every group"}, "test", "cluster")
	w.refused("node2", 1, []string{"cannot be tested now", "node3 is DEAD"}, "-f", "test", "cluster", "PLAN=default")
}
