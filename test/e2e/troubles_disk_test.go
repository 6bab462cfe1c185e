//go:build linux

package e2e

import (
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

// Troubles that people report of other cluster managers, one after another, to PostgreSQL on a shared disk. The
// database must come back by itself, and no confirmed row may be lost.
func TestTroublesWithSharedDisk(t *testing.T) {
	t.Parallel()
	long(t)
	s := followRecipe(t, postgresRecipe(), "careful")
	node1, node2 := s.nodes[0], s.nodes[1]
	s.settled("the service was added", node1)
	data := "/var/lib/postgresql/" + s.version + "/main"
	pgCtl := "cd / && runuser -u postgres -- /usr/lib/postgresql/" + s.version + "/bin/pg_ctl -D " + data + " -l /tmp/pg.log "
	postmaster := func() string { return strings.TrimSpace(node1.must("head", "-1", data+"/postmaster.pid")) }
	restartedAfter := func(trouble, command string) {
		t.Helper()
		before := node1.eventCount("server_restart_complete")
		node1.shell(command)
		node1.await("the server is restarted after "+trouble, func() string {
			return lacks(node1.eventCount("server_restart_complete") > before, node1.must("clmgr", "query", "events"))
		})
		s.settled(trouble, node1)
		node1.must("clmgr", "restart", "resource_group", s.group) // so that the next trouble has all restarts
		s.settled("a restart", node1)
	}

	// The writer's session stays open, so the server refuses all others and never ends.
	restartedAfter("a smart shutdown", "kill "+postmaster())
	restartedAfter("kill -9 beside a busy backend", `systemd-run --collect --uid=postgres psql -c `+
		`'set statement_timeout=9000' -c 'select count(*) from generate_series(1, 1e5) a, generate_series(1, 1e5) b'; kill -9 `+postmaster())

	// pg_ctl races with the cluster's restart. If it wins, the unit cannot start beside its server, and the group moves.
	restarts := node1.eventCount("server_restart_complete")
	node1.shell(pgCtl + "restart >/dev/null 2>&1 || true")
	node1.await("the server is back after a restart behind the cluster's back", func() string {
		return lacks(node1.eventCount("server_restart_complete") > restarts || s.onlineOn(node2) == "", node1.must("clmgr", "query", "events"))
	})
	if s.onlineOn(node2) == "" {
		node2.must("clmgr", "clear", "resource_group", s.group)
		s.settled("a takeover after a restart behind the cluster's back", node2)
		node2.must("clmgr", "move", "resource_group", s.group, "NODE=node1")
	}
	s.settled("a restart behind the cluster's back", node1)

	node1.must("clmgr", "suspend", "resource_group", s.group)
	node1.shell("systemctl stop " + s.unit + " && " + pgCtl + "-o '--config-file=/etc/postgresql/" + s.version + "/main/postgresql.conf' start")
	if out, err := node1.try("clmgr", "resume", "resource_group", s.group); err == nil || !strings.Contains(out, "without its unit") {
		t.Errorf("the resume beside a server that was started by hand: %v: %s", err, out)
	}
	node1.shell(pgCtl + "stop")
	node1.must("clmgr", "resume", "resource_group", s.group)
	s.settled("a start by hand during a maintenance", node1)

	// Somebody cleans the disk and stops the server in the same breath, before any round has seen it.
	before := postmaster()
	const psql = "cd / && runuser -u postgres -- psql -qAt "
	for _, stop := range []string{"restart resource_group " + s.group, "move resource_group " + s.group + " NODE=node2"} {
		out, err := node1.try("sh", "-c", `needed=$(`+psql+`-c checkpoint -c 'select redo_wal_file from pg_control_checkpoint()') && `+
			psql+`-c 'select pg_switch_wal()' && rm `+data+`/pg_wal/"$needed" && clmgr `+stop)
		if err == nil || !strings.Contains(out, "which a recovery would need") || postmaster() != before {
			t.Fatalf("clmgr %s just after a needed WAL file was removed: %v: %s", stop, err, out)
		}
		node1.shell(psql + "-c checkpoint")
		s.settled("a removed WAL file and a checkpoint", node1)
	}

	node1.must("fsfreeze", "-f", s.mountPoint)
	node1.await("clmgr check names the frozen file system", func() string {
		out, status := node1.checkStatus()
		return lacks(status == 2, out)
	})
	node1.must("fsfreeze", "-u", s.mountPoint)
	s.settled("a freeze", node1)
	if postmaster() != before {
		t.Error("the freeze has restarted the server")
	}

	node1.must("xfs_io", "-x", "-c", "shutdown", s.mountPoint)
	node2.await("it has taken over from the dead file system", func() string { return s.onlineOn(node2) })
	node2.must("clmgr", "clear", "resource_group", s.group)
	s.settled("a shutdown of XFS", node2)

	node1.must("mount", "--mkdir", "-o", "ro,norecovery,nouuid", hardware.DiskPath(recipeDisk), "/mnt/look")
	node2.off()
	s.takenOver(node1, node2)
	s.verifyRows()
	if node1.wasReset()+node2.wasReset() > 0 {
		t.Error("a node was reset")
	}
}
