//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// asPostgres runs a script on a node as the database's user, in the parent of the data directory.
func (w standbyLab) asPostgres(node, script string) string {
	w.t.Helper()
	return strings.TrimSpace(w.must(node, "runuser", "-u", "postgres", "--", "sh", "-ec", "cd "+filepath.Dir(standbyData)+"\n"+script))
}

// hasRows fails unless a node's own server shows that many rows in a table.
func (w standbyLab) hasRows(node, table, want string) {
	w.t.Helper()
	w.await(node+" has "+want+" rows in "+table, func() string {
		r := w.run(node, w.bin+"/psql", "-h", "/run/postgresql", "-U", "postgres", "-qAtc", "select count(*) from "+table)
		if strings.TrimSpace(r.Stdout) != want {
			return r.Stdout + r.Stderr
		}
		return ""
	})
}

// repairs counts the daemon's runs of one step of the copy method.
func (w standbyLab) repairs(node, step string) int {
	w.t.Helper()
	log, err := os.ReadFile(w.NodePath(node, "log", "log/clstrmgr.debug"))
	check(w.t, err)
	return strings.Count(string(log), " op="+step+" ")
}

func (w standbyLab) awaitCopy(node, what string, ok func(c *api.Copy) bool) {
	w.t.Helper()
	w.await("the copy on "+node+" "+what, func() string {
		if st := w.view(); st != nil && st.Group(group).Copies.On(node) != nil && ok(st.Group(group).Copies.On(node)) {
			return ""
		}
		return w.run(node, "clmgr", "explain", group).Stdout + "."
	})
}

func (w standbyLab) services(verb, node string) {
	w.t.Helper()
	w.clmgr(node, "-f", verb, "node", node)
}

func TestStandbyCopiesAreRepaired(t *testing.T) {
	t.Parallel()
	long(t)
	for _, agent := range []string{"pgsql", "pgsqlms"} {
		t.Run(agent, func(t *testing.T) {
			w := beginStandbys(t, agent, setup{fence: true})
			w.sql("create table t as select 1 n")
			w.asPostgres("node2", "echo '# of node2' >>main/postgresql.conf")

			t.Log("a killed standby is started again, and a killed primary too")
			for _, node := range []string{"node2", "node1"} {
				w.asPostgres(node, "kill -9 $(head -1 main/postmaster.pid)")
				w.hasRows(node, "t", "1")
			}
			w.await("the primary writes again", func() string {
				return w.run("node1", w.bin+"/psql", "-h", service, "-U", "postgres", "-qc", "update t set n = 1").Stderr
			})
			w.current(2)

			t.Log("the primary has removed WAL that the standby needs, and has a new tablespace")
			w.services("offline", "node2")
			w.asPostgres("node1", "mkdir space")
			w.sql("create tablespace space location '" + filepath.Dir(standbyData) + "/space'")
			w.sql("create table u tablespace space as select generate_series(1, 100) n")
			for _, statement := range []string{"alter system set wal_keep_size = 0", "select pg_reload_conf()", "select pg_switch_wal()", "checkpoint",
				"select pg_switch_wal()", "checkpoint", "alter system reset wal_keep_size", "select pg_reload_conf()"} {
				w.sql(statement)
			}
			w.services("online", "node2")
			w.hasRows("node2", "u", "100")
			w.current(2)

			t.Log("a crash has interrupted a copy")
			w.services("offline", "node2")
			w.asPostgres("node2", "touch main.holdfast/overwriting; rm -r main/global main/pg_tblspc main/postgresql.conf")
			w.services("online", "node2")
			w.hasRows("node2", "u", "100")
			w.current(2)
			w.asPostgres("node2", "grep -q '# of node2' main/postgresql.conf")

			t.Log("a crashed primary is rewound")
			backups := w.repairs("node1", "backup")
			check(t, w.Crash(w.ctx(), "node1"))
			w.elsewhere("node1")
			w.sql("insert into u values (101)")
			check(t, w.Boot(w.ctx(), "node1"))
			w.hasRows("node1", "u", "101")
			w.current(2)
			if w.repairs("node1", "rewind") != 1 || w.repairs("node1", "backup") != backups {
				t.Error("node1 was not rewound")
			}
			w.asPostgres("node1", "! grep -q '# of node2' main/postgresql.conf")
		})
	}
}

// Both nodes get a timeline of the same number from the same position, which PostgreSQL cannot tell apart.
func TestKeptCopyWaitsAndIsThenCopiedAnew(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{fence: true})
	w.sql("create table t (n int)")
	w.clmgr("node1", "offline", "resource_group", group)
	w.services("offline", "node1")
	w.clmgr("node2", "-f", "online", "resource_group", group, "NODE=node2")
	w.sql("insert into t values (1), (2)")
	w.services("offline", "node2")
	w.services("online", "node1")
	w.clmgr("node1", "confirm", "data_loss", group, "NODE=node1", "CONFIRM=node1")
	w.current(1)
	w.sql("insert into t values (3)")

	w.services("online", "node2")
	w.awaitCopy("node2", "is kept", func(c *api.Copy) bool { return c.Standby == api.StandbyFailed && c.State == api.CopyKept })
	if w.repairs("node2", "backup") != 1 || w.repairs("node2", "rewind") != 0 {
		t.Error("the kept copy was overwritten")
	}
	w.clmgr("node1", "discard", "copy", group, "NODE=node2", "CONFIRM=node2")
	w.current(2)
	w.hasRows("node2", "t", "1")
}

func TestOnlyTheSynchronousOfTwoStandbysIsCurrent(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{nodes: 3, fence: true})
	w.sql("create table t as select 1 n")
	w.hasRows("node2", "t", "1")
	w.hasRows("node3", "t", "1")
	first := w.sql("select application_name from pg_stat_replication where sync_state = 'sync'")
	second := w.other("node1", first)
	w.awaitCopy(second, "says why it is not current", func(c *api.Copy) bool { return strings.Contains(c.Detail, "waits only for "+first) })

	check(t, w.Crash(w.ctx(), first))
	w.sql("insert into t values (2)")
	w.awaitCopy(second, "is current", func(c *api.Copy) bool { return c.State == api.CopyCurrent })
	check(t, w.Boot(w.ctx(), first))
	w.whole()
	check(t, w.Crash(w.ctx(), "node1"))
	if on := w.elsewhere("node1"); on != second {
		t.Errorf("the group has moved to %s, but the primary waited for %s", on, second)
	}
	w.awaitCopy(first, "is current", func(c *api.Copy) bool { return c.State == api.CopyCurrent })
	w.hasRows(first, "t", "2")
}
