//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// checkSays waits until clmgr check has the text.
func (w standbyLab) checkSays(text string) {
	w.t.Helper()
	w.await("check says "+text, func() string {
		if out := w.run("node1", "clmgr", "check", "-v").Stdout; !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return out + "."
		}
		return ""
	})
}

// restart takes the group offline, and brings it online on a node.
func (w standbyLab) restart(node string) {
	w.t.Helper()
	w.clmgr(node, "offline", "resource_group", group)
	w.clmgr(node, "online", "resource_group", group, "NODE="+node)
}

// PostgreSQL lets no standby have lower limits than its last primary, and every server starts as a standby.
func TestChangedLimitsKeepNoServerDown(t *testing.T) {
	t.Parallel()
	long(t)
	for _, agent := range []string{"pgsql", "pgsqlms"} {
		t.Run(agent, func(t *testing.T) {
			w := beginStandbys(t, agent, setup{fence: true})
			runsWith := func(want string) {
				t.Helper()
				w.current(2)
				if got := w.sql("show max_connections"); got != want {
					t.Fatalf("max_connections is %s, want %s", got, want)
				}
			}

			t.Log("it is raised on the primary alone")
			w.asPostgres("node1", "echo max_connections=120 >>main/postgresql.conf")
			w.restart("node1")
			w.sql("create table t as select 1 n")
			w.hasRows("node2", "t", "1")
			runsWith("120")
			w.clmgr("node1", "move", "resource_group", group, "NODE=node2")
			runsWith("120")
			w.checkSays("runs with max_connections = 120, although 100 is configured")

			t.Log("it is lowered on both nodes")
			for _, n := range w.serving() {
				w.asPostgres(n, "echo max_connections=50 >>main/postgresql.conf")
			}
			w.restart("node2")
			runsWith("120")
			w.checkSays("although 50 is configured")

			t.Log("the warning's advice lowers it")
			w.clmgr("node2", "suspend", "resource_group", group)
			w.asPostgres("node2", w.bin+"/pg_ctl -D main stop; "+w.bin+"/pg_ctl -D main -l main.holdfast/server.log start")
			w.clmgr("node2", "resume", "resource_group", group)
			runsWith("50")
			if n := w.repairs("node1", "backup") + w.repairs("node1", "rewind") + w.repairs("node2", "rewind"); n > 0 {
				t.Errorf("%d copies were repaired", n)
			}
		})
	}
}

func TestMistakesThatLoseWritesAreCaught(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{fence: true})

	t.Log("a role and a database do not wait for the standby")
	w.sql(`create role "Bulk"; alter role "Bulk" in database postgres set synchronous_commit = 'OFF'; alter database template1 set synchronous_commit = local;
		alter role all set synchronous_commit = off; alter role postgres set synchronous_commit = remote_apply`)
	advice := `ALTER DATABASE template1 RESET synchronous_commit; ALTER ROLE "Bulk" IN DATABASE postgres RESET synchronous_commit; ` +
		"ALTER ROLE ALL RESET synchronous_commit"
	w.checkSays(advice)
	w.sql(advice)
	w.checkSays("All is well")

	t.Log("the standby's connection outlives the rule that allowed it")
	w.tamper("node1", "sed -i.good /replication/d pg_hba.conf; pg_ctl -D . reload")
	w.awaitCode("replication_refused", true)
	w.tamper("node1", "mv pg_hba.conf.good pg_hba.conf; pg_ctl -D . reload")

	t.Log("the standby does not list the service address")
	w.tamper("node2", `echo "listen_addresses = 'localhost'" >>postgresql.conf; pg_ctl -D . stop`)
	w.awaitCode("not_listening", true)
	w.tamper("node2", "sed -i '$d' postgresql.conf; pg_ctl -D . stop")
	w.checkSays("All is well")

	t.Log("both nodes get an older copy while the cluster is stopped")
	w.sql("create table t as select 1 n")
	w.clmgr("node1", "offline", "cluster")
	for _, n := range w.serving() {
		w.asPostgres(n, "cp -a main older")
	}
	w.clmgr("node1", "online", "cluster")
	w.current(2)
	w.sql("insert into t values (2)")
	w.clmgr("node1", "offline", "cluster")
	for _, n := range w.serving() {
		w.asPostgres(n, "mv main newer; cp -a older main")
	}
	w.run("node1", "clmgr", "online", "cluster") // it reports that the group stays offline
	for _, n := range w.serving() {
		w.awaitCopy(n, "is refused", func(c *api.Copy) bool {
			return c.Standby == api.StandbyFailed && strings.Contains(c.Detail, "older copy")
		})
	}

	t.Log("one gets the right copy back, and the other catches up after its discard")
	w.asPostgres("node2", "mv main gone; mv newer main")
	w.onlineOn(group, "node2")
	w.awaitKept("node1")
	w.discard("node1")
	w.hasRows("node1", "t", "2")
	w.current(2)

	t.Log("an operator wants the older copy")
	w.clmgr("node1", "offline", "cluster")
	w.asPostgres("node1", "rm -r main; mv older main")
	w.run("node1", "clmgr", "online", "node", "node1")
	w.awaitCopy("node1", "is refused", func(c *api.Copy) bool { return c.Standby == api.StandbyFailed })
	w.clmgr("node1", "confirm", "data_loss", group, "NODE=node1", "CONFIRM=node1")
	w.hasRows("node1", "t", "1")
	w.restart("node1")
}
