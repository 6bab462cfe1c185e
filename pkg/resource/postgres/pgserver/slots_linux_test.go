package pgserver

import (
	"path/filepath"
	"strings"
	"testing"
)

// slotted returns a primary on node2 that keeps little WAL for its slots, and its standby's view of it from node1.
func slotted(t *testing.T) (primary, standby Server) {
	primary = realPrimary(t)
	if primary.Version() < "13" {
		t.Skip("this version never gives up a slot")
	}
	primary.Params["replication_slot_name"] = "ha"
	primary.sql(t, "alter system set max_slot_wal_keep_size = '1MB'; select pg_reload_conf()")
	standby = primary
	standby.Self, standby.Primary = "node1", "user=postgres host="+filepath.Dir(primary.Data)
	return primary, standby
}

func TestOnlyOwnLostSlotIsReplaced(t *testing.T) {
	primary, standby := slotted(t)
	ctx := t.Context()
	slots := func() string {
		return primary.sql(t, "select string_agg(concat(slot_name, ':', wal_status), ' ' order by slot_name) from pg_replication_slots")
	}
	primary.sql(t, "select pg_create_physical_replication_slot(name, true) from unnest('{ha_node1,other}'::name[]) name")
	before := slots()
	if must(t, primary.FitSlots(ctx, here.Nodes, "node1")); slots() != before {
		t.Errorf("sound slots %q have become %q", before, slots())
	}
	eventually(t, "the slots are lost", func() bool {
		primary.sql(t, "select pg_logical_emit_message(true, '', ''); select pg_switch_wal(); checkpoint")
		return slots() == "ha_node1:lost other:lost"
	})
	if must(t, primary.FitSlots(ctx, here.Nodes)); slots() != "ha_node1:lost other:lost" {
		t.Errorf("while the standby is away, the slots are %q", slots())
	}
	if err := standby.TrySlot(ctx); (err != nil) != (primary.Version() >= "18") {
		t.Errorf("version %s answers for a lost slot: %v", primary.Version(), err)
	}
	must(t, primary.FitSlots(ctx, here.Nodes, "node1"))
	must(t, standby.TrySlot(ctx))
	if got := slots(); got != "ha_node1: other:lost" { // the try has not made it keep WAL
		t.Errorf("the slots are %q", got)
	}
}

func TestRefusalOfASlotIsQuoted(t *testing.T) {
	primary, standby := slotted(t)
	if err := standby.TrySlot(t.Context()); err == nil || !strings.Contains(err.Error(), "ha_node1") {
		t.Errorf("the cluster's slot is missing: %v", err)
	}
	delete(primary.Params, "replication_slot_name")
	must(t, standby.TrySlot(t.Context()))
	standby.Settings["primary_slot_name"] = "mine"
	if err := standby.TrySlot(t.Context()); err == nil || !strings.Contains(err.Error(), "mine") {
		t.Errorf("the administrator's slot is missing: %v", err)
	}
	primary.sql(t, "select pg_create_physical_replication_slot('mine')")
	must(t, standby.TrySlot(t.Context()))
}
