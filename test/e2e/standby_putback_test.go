//go:build linux

package e2e

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func (w standbyLab) awaitKept(node string) {
	w.t.Helper()
	w.awaitCopy(node, "is kept", func(c *api.Copy) bool { return c.State == api.CopyKept && c.Standby == api.StandbyFailed })
}

func (w standbyLab) discard(node string) {
	w.t.Helper()
	w.clmgr(node, "discard", "copy", group, "NODE="+node, "CONFIRM="+node)
	w.current(2)
}

func TestCopyThatIsPutBackIsKept(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{fence: true})
	keptWithRows := func() {
		t.Helper()
		w.awaitKept("node1")
		if got := w.readKept("node1", "select count(*) from orders"); got != "1" {
			t.Fatalf("the kept copy has %s orders", got)
		}
	}

	t.Log("the only copy of a row is lost, and the operator goes on without it")
	w.services("offline", "node2")
	w.sql("create table orders as select 1 n")
	w.clmgr("node1", "offline", "resource_group", group)
	w.services("offline", "node1")
	w.asPostgres("node1", "mv main found; mkdir -m 700 main")
	w.run("node1", "clmgr", "online", "cluster") // it may report that the group stays offline
	w.awaitCopy("node1", "is no longer current", func(c *api.Copy) bool { return c.State != api.CopyCurrent && c.Partial })
	w.clmgr("node1", "confirm", "data_loss", group, "NODE=node2", "CONFIRM=node2")
	w.onlineOn(group, "node2")
	w.current(2)

	t.Log("it is put back while cluster services are stopped")
	w.services("offline", "node1")
	w.asPostgres("node1", "rm -r main; cp -a found main")
	w.services("online", "node1")
	keptWithRows()
	w.discard("node1")

	t.Log("and once more, under the running standby")
	w.asPostgres("node1", "cp -a found again; mv main gone; mv -T again main")
	keptWithRows()

	t.Log("a discard does not cover another database that takes its place")
	w.services("offline", "node1")
	w.clmgr("node2", "discard", "copy", group, "NODE=node1", "CONFIRM=node1")
	w.asPostgres("node1", "rm -r main; "+w.bin+"/initdb --no-sync main")
	w.services("online", "node1")
	w.awaitKept("node1")
	w.asPostgres("node1", "mv main other")
	w.current(2)
}

// Nothing tells that standby from one that went back with a snapshot, and had the commit before.
func TestPrimaryIsSetAsideIfItsStandbyHasBooted(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{fence: true})
	w.sql("create table t (n int)")
	w.must("node1", "sh", "-c", "kill -STOP "+w.sql("select pid from pg_stat_replication"))
	w.tamper("node1", "setsid -f psql -c 'insert into t values (1)' >/dev/null 2>&1")
	w.hasRows("node1", "pg_stat_activity where wait_event = 'SyncRep'", "1")
	check(t, w.Crash(w.ctx(), "node1"))
	check(t, w.Crash(w.ctx(), "node2"))
	check(t, w.Boot(w.ctx(), "node2"))
	w.elsewhere("node1")
	check(t, w.Boot(w.ctx(), "node1"))
	w.current(2)
	w.awaitCode("copy_set_aside", true)
	w.services("offline", "node1")
	w.asPostgres("node1", "mv main own; mv main.holdfast/aside/* main")
	if got := w.readKept("node1", "select count(*) from t"); got != "1" {
		t.Errorf("the copy that was set aside has %s rows", got)
	}
	w.asPostgres("node1", "rm -r main; mv own main")
	w.services("online", "node1")
	w.current(2)
	w.checkSays("All is well")
}
