//go:build linux

package e2e

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// configure changes a setting of the primary.
func (w standbyLab) configure(setting string) {
	w.t.Helper()
	w.sql("alter system set " + setting)
	w.sql("select pg_reload_conf()")
}

// outrun has the primary remove the WAL that an absent standby needs.
func (w standbyLab) outrun() {
	w.t.Helper()
	w.configure("wal_keep_size = 0")
	for range 4 {
		w.sql("select pg_logical_emit_message(true, '', ''), pg_switch_wal()")
		w.sql("checkpoint")
	}
}

// PostgreSQL 18 refuses a slot that it has given up, so the cluster replaces it.
func TestStandbyReturnsAfterItsSlotWasLost(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{fence: true}, "replication_slot_name: ha")
	w.configure("max_slot_wal_keep_size = '1MB'")
	w.services("offline", "node2")
	w.outrun()
	if got := w.sql("select slot_name, wal_status from pg_replication_slots"); got != "ha_node2|lost" {
		t.Fatalf("the slots are %q", got)
	}
	w.services("online", "node2")
	w.current(2)
	if got := w.repairs("node2", "backup"); got != 2 {
		t.Errorf("node2 was copied %d times, with its first copy", got)
	}
}

// check quotes each refusal. The standby is not copied while it lasts, and returns by itself afterwards.
func TestStandbyShowsItsRefusal(t *testing.T) {
	t.Parallel()
	long(t)
	for _, agent := range []string{"pgsql", "pgsqlms"} {
		t.Run(agent, func(t *testing.T) {
			w := beginStandbys(t, agent, setup{fence: true})
			disconnect := func() {
				w.sql("select pg_reload_conf(), (select count(pg_terminate_backend(pid)) from pg_stat_replication)")
			}
			for method, says := range map[string][]string{"reject": {"does not catch up", "pg_hba.conf rejects"},
				"scram-sha-256": {"whose password the primary does not accept", "no password supplied"}} {
				w.asPostgres("node1", "sed -i '1i host replication all all "+method+"' main/pg_hba.conf")
				disconnect()
				w.checkReports("node1", 1, says...)
				w.asPostgres("node1", "sed -i 1d main/pg_hba.conf")
				disconnect()
				w.current(2)
			}

			w.asPostgres("node2", "echo primary_slot_name = mine >>main/postgresql.conf; "+w.bin+"/pg_ctl -D main reload")
			w.checkReports("node1", 1, "does not catch up", "its replication slot is refused", "does not exist")
			w.outrun()
			w.awaitCopy("node2", "waits for its slot", func(c *api.Copy) bool { return c.Standby == api.StandbyFailed })
			w.checkReports("node1", 1, "it gets a new copy once it can follow", "does not exist")
			if got := w.repairs("node2", "backup"); got != 1 {
				t.Errorf("node2 was copied %d times, with its first copy", got)
			}
			w.sql("select pg_create_physical_replication_slot('mine')")
			w.current(2)
		})
	}
}
