package pgserver

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// SlotOf returns the name of the slot that the cluster keeps for a node's standby, or "" if it keeps none.
func (l Layout) SlotOf(node string) string {
	if l.Params["replication_slot_name"] == "" {
		return ""
	}
	return l.Params["replication_slot_name"] + "_" + strings.NewReplacer(".", "_", "-", "_").Replace(strings.ToLower(node))
}

// FitSlots gives a primary the cluster's slots for the other nodes, and takes them from a standby.
//
// It replaces a slot that the server has given up, because version 18 refuses it for ever. That waits until the node is
// among the present ones, so that an administrator can see the loss meanwhile.
func (s Server) FitSlots(ctx context.Context, nodes []string, present ...string) error {
	for _, node := range nodes {
		if s.SlotOf(node) == "" || node == s.Self {
			continue
		}
		name, needed := literal(s.SlotOf(node)), strconv.FormatBool(slices.Contains(present, node))
		for _, statement := range []string{ // version 12 has no column wal_status
			`select pg_drop_replication_slot(slot_name) from pg_replication_slots s where slot_name = ` + name + `
				and (pg_is_in_recovery() or ` + needed + ` and slot_type = 'physical' and not active and to_jsonb(s)->>'wal_status' = 'lost')`,
			`select pg_create_physical_replication_slot(` + name + `)
				where not pg_is_in_recovery() and not exists (select from pg_replication_slots where slot_name = ` + name + `)`,
		} {
			if _, err := s.query(ctx, queryLimit, statement); err != nil {
				return err
			}
		}
	}
	return nil
}

// TrySlot returns the primary's refusal of the slot that this node's standby uses, or nil if there is none.
//
// It asks for a timeline that cannot exist. The primary takes the slot first, and fails with an internal error only
// after that. So nothing is streamed, and the slot does not move.
func (s Server) TrySlot(ctx context.Context) error {
	const setting = "primary_slot_name"
	slot := cmp.Or(s.owned()[setting], s.Settings[setting])
	if slot == "" {
		return nil
	}
	start := fmt.Sprintf(`START_REPLICATION SLOT "%s" 0/0 TIMELINE %d`, strings.ReplaceAll(slot, `"`, `""`), uint32(math.MaxUint32))
	out, err := s.run(ctx, s.primaryQuery(true, "-c", start, "-c", `\echo :SQLSTATE`))
	message, state, _ := strings.CutLast(out, "\n")
	if err != nil || state == internalError {
		return err
	}
	return fmt.Errorf("its replication slot is refused: %s; see pg_replication_slots on the primary", firstError(executor.Outcome{Output: message}))
}
