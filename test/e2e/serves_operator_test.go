//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

const slowAddress = "10.77.1.111"

// withSlowServer has the group web on node1. Its server listens 6 s after its start, and each start is noted in /run/starts.
func withSlowServer(t *testing.T) *world {
	w := begin(t, setup{body: "resource_groups:\n  - {name: idle, nodes: [node1, node2, node3]}\n",
		share: map[string]string{"tier": tierScript + "[ $1 = stop ] || echo started >>/run/starts\n", "tier.py": tierServer}})
	for _, node := range w.up() {
		w.must(node, "install", "/shared/tier", "/shared/tier.py", "/etc/holdfast")
	}
	w.clmgr("node1", "add", "resource_group", "web", "NODES=node1,node2,node3", "ADDRESS="+slowAddress, "PORT=8080",
		"START=/etc/holdfast/tier start "+slowAddress+" 6", "STOP=/etc/holdfast/tier stop "+slowAddress)
	return w
}

func (w *world) slowServerAnswers(after string, starts int) {
	w.t.Helper()
	if r := w.run("client", "curl", "-sS", "--noproxy", "*", "-m", "10", "-w", "%{http_code}", "http://"+slowAddress+":8080/"); r.Stdout != "200" {
		w.t.Errorf("after %s, a client gets %q %s", after, r.Stdout, r.Stderr)
	}
	if got := strings.Count(w.must("node1", "cat", "/run/starts"), "started"); got != starts {
		w.t.Errorf("after %s, the server has been started %d times, want %d", after, got, starts)
	}
}

func TestHandBackWaitsUntilTheGroupServes(t *testing.T) {
	t.Parallel()
	long(t)
	w := withSlowServer(t)
	for i, words := range [][]string{{"unmanage", "manage"}, {"suspend", "resume"}} {
		w.clmgr("node2", words[0], "resource_group", "web")
		w.must("node1", "/etc/holdfast/tier", "stop", slowAddress)
		w.must("node1", "/etc/holdfast/tier", "start", slowAddress, "6")
		w.clmgr("node2", words[1], "resource_group", "web")
		w.slowServerAnswers(words[1], i+2)
	}
}

func TestRestartHappensOnceAlthoughTheDaemonIsKilled(t *testing.T) {
	t.Parallel()
	long(t)
	w := withSlowServer(t)
	w.clmgr("node2", "--no-wait", "restart", "resource_group", "web")
	w.await("the restart has started the server", func() string {
		return lacks(strings.Contains(w.run("node1", "sh", "-c", "cat /run/holdfast/started.json").Stdout, `"restarts"`), "it is not recorded")
	})
	check(t, w.Kill(w.ctx(), "node1", "agent"))
	w.await("check ends with 0", func() string {
		r := w.run("node2", "clmgr", "check", "resource_group", "web")
		return lacks(r.Code == 0, r.Stdout)
	})
	w.slowServerAnswers("the restart", 2)
}

func TestCommandsThatCannotWorkSaySo(t *testing.T) {
	t.Parallel()
	long(t)
	w := withSlowServer(t)
	w.onlineOn("idle", "node1")
	w.clmgr("node1", "add", "dependency", "SEPARATE=NODE", "HIGH=web", "LOW=idle")
	w.expect("check", w.run("node1", "clmgr", "check"), 1, "must run apart, but both still run on node1")

	check(t, w.Cut(w.ctx(), "node3", "", lab.Both))
	w.refused("node3", 1, []string{"clmgr --local export"}, "add", "snapshot", "stale")
	check(t, w.Heal(w.ctx(), "node3"))
	w.whole()
	w.slowServerAnswers("all that", 1)
}
