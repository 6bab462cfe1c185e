//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// licensed defines an application that fails to start at once if it has no licence.
const licensed = `service_ips:
  - {name: db_svc, address: 10.77.1.100, network: net1}
application_controllers:
  - {name: db, start_script: /bin/sh, start_args: [/shared/db.sh, start], stop_script: /bin/sh, stop_args: [/shared/db.sh, stop], monitors: [db_mon]}
application_monitors:
  - {name: db_mon, type: process, pid_file: /run/db.pid, restart_count: 1, failure_action: notify, stabilization: 1s}
resource_groups:
  - {name: db_rg, nodes: [node1, node2], startup: OHN, fallover: FNPN, fallback: NFB, service_ips: [db_svc], applications: [db]}
`

const licensedScript = `case $1 in
start)
	[ -e /shared/expired ] && { echo "cannot open the database: licence expired" >&2; exit 1; }
	setsid sleep 100000 </dev/null >/dev/null 2>&1 & echo $! >/run/db.pid ;;
stop)
	kill -9 $(cat /run/db.pid) 2>/dev/null; rm -f /run/db.pid ;;
esac
exit 0
`

// Every node knows of a failure, and it can be repaired without a move. A state that no node can know is UNKNOWN.
func TestReportedStatesAreAccurate(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, body: licensed, share: map[string]string{"db.sh": licensedScript}})
	w.onlineOn("db_rg", "node1")
	pid := func() string { return strings.TrimSpace(w.run("node1", "cat", "/run/db.pid").Stdout) }
	app := func(node string) api.Application {
		st, err := w.status(node)
		if err != nil || st.Group("db_rg") == nil || len(st.Group("db_rg").Applications) != 1 {
			return api.Application{}
		}
		return st.Group("db_rg").Applications[0]
	}
	since, first := w.lastEvent(), pid()
	if out := w.clmgr("node2", "restart", "resource_group", "db_rg"); !strings.Contains(out, "db was started again on node1") || pid() == first || pid() == "" {
		t.Errorf("%s\nprocess %s, then %s", out, first, pid())
	}
	w.happened(since, "server_restart_complete", "node1")

	w.must("node1", "sh", "-c", "touch /shared/expired; kill -9 $(cat /run/db.pid)")
	for _, node := range w.nodes {
		w.await(node+" shows the failed application", func() string {
			if a := app(node); a.State != api.AppFailed || !strings.Contains(a.Reason, "licence expired") || !strings.Contains(a.Reason, "used up") {
				return a.State + ": " + a.Reason
			}
			return ""
		})
	}
	w.refused("node2", 1, []string{"licence expired", "clmgr clear resource_group db_rg"}, "clear", "resource_group", "db_rg")
	w.must("node1", "rm", "/shared/expired")
	if out := w.clmgr("node2", "clear", "resource_group", "db_rg"); !strings.Contains(out, "runs again") || pid() == "" {
		t.Errorf("%s\nprocess %q", out, pid())
	}
	w.clmgr("node1", "suspend", "resource_group", "db_rg")
	w.refused("node1", 1, []string{"suspended"}, "restart", "application_controller", "db")
	w.clmgr("node1", "resume", "resource_group", "db_rg")
	w.onlineOn("db_rg", "node1")

	// The other node and the volume are lost, which leaves one vote of three.
	w.loseVolume("node2")
	check(t, w.Crash(w.ctx(), "node1"))
	w.await("node2 does not know", func() string {
		st, err := w.status("node2")
		if err != nil {
			return err.Error()
		}
		n, i := st.Node("node1"), st.Group("db_rg").On("node1")
		if n.State != api.Unknown || i.State != api.Unknown || !strings.Contains(i.Reason, "it was ONLINE at") {
			return n.State + ", " + i.State + ": " + i.Reason
		}
		return ""
	})
	w.awaitAdvice("node2", "this node can read it") // its daemon still has the file open
	w.refused("node2", 1, []string{"this node can read it"}, "confirm", "quorum_lost", "DEAD=node1", "LOST=repo", "CONFIRM=node1,repo")
	w.must("node2", "sh", "-c", "umount -l "+volume+" && truncate -s 0 "+volume)
	w.awaitAdvice("node2", "clmgr confirm quorum_lost")
	w.refused("node2", 1, []string{"clmgr confirm quorum_lost DEAD=node1 LOST=repo"}, "online", "resource_group", "db_rg", "TIMEOUT=8")
	w.giveVolume("node2")
}
