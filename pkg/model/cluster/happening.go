package cluster

import (
	"cmp"
	"strings"
)

// This file lists the events that a cluster's history can have, each with its severity and advice.

// Severity says how bad an event is.
type Severity string

// The severities, in ascending order.
const (
	SeverityInfo    Severity = "info"    // an intended change, or a recovery
	SeverityWarning Severity = "warning" // something has failed, and the cluster deals with it
	SeverityError   Severity = "error"   // service is lost or at risk, or an operator must act
)

// Severities lists the severities in ascending order.
var Severities = []string{string(SeverityInfo), string(SeverityWarning), string(SeverityError)}

// AtLeast reports whether s is at least as severe as least. An unknown severity counts as a warning.
func (s Severity) AtLeast(least Severity) bool { return s.rank() >= least.rank() }

func (s Severity) rank() int {
	switch s {
	case SeverityInfo:
		return 0
	case SeverityError:
		return 2
	}
	return 1
}

// UserEventName is the name under which the administrator's own events appear.
const UserEventName = "user_event"

// Notifications about what clmgr check says. They are not in the history.
const (
	EventCritical = "check_critical" // a problem stays critical, and no event has told of it
	EventAllClear = "all_clear"      // what an earlier notification told of is over
)

// A Happening describes a named event of the history.
type Happening struct {
	Name     string
	Severity Severity
	// Advice says in one sentence what to do, and is empty if no action is needed. NODE and GROUP are placeholders for
	// the event's node and group.
	Advice string
}

// happenings lists all events that the history can contain, apart from user-defined ones.
var happenings = []Happening{
	{"node_up", SeverityInfo, ""},
	{"node_up_complete", SeverityInfo, ""},
	{"node_boot", SeverityInfo, ""},
	{"node_armed", SeverityInfo, ""},
	{"node_disarmed", SeverityInfo, ""},
	{"node_found", SeverityInfo, ""},
	{"node_down_forced", SeverityInfo, ""},
	{"node_down_complete", SeverityInfo, ""},
	{"node_cleared", SeverityInfo, ""},
	{"node_lost", SeverityWarning, "Check whether NODE runs and can be reached. Its groups start on another node as soon as it is certain that NODE is down."},
	{"node_down", SeverityWarning, "If nobody has stopped NODE, find out why it went down and start it again. Its daemon joins the cluster by itself."},
	{"node_fence", SeverityWarning, ""},
	{"node_fence_failed", SeverityError, "Check the fence device (clmgr verify cluster). If you are sure that NODE is off: clmgr confirm node_down NODE"},
	{"fence_device_down", SeverityError, "Repair the fence device or the connection to it before the next node fails. clmgr query fence_device shows its answer."},
	{"fence_device_up", SeverityInfo, ""},
	{"disk_trial", SeverityInfo, ""},
	{"node_dead", SeverityError, "Find out why NODE failed, and start it again. clRGinfo shows where its groups run now."},
	{"node_reset", SeverityError, "NODE is reset because a group could not be stopped there. Look at hacmp.out of NODE."},
	{"node_quarantined", SeverityError, "NODE takes no groups. Find out why it was reset so often and repair it, then: clmgr clear node NODE"},
	{"cluster_notify", SeverityError, "The cluster waits for your decision. The reason names the command that continues."},
	{"network_down", SeverityWarning, "Check the cables, switches and interfaces of that network on NODE."},
	{"network_up", SeverityInfo, ""},
	{"fail_interface", SeverityWarning, "Check the cable and the switch port of that interface of NODE."},
	{"join_interface", SeverityInfo, ""},
	{"swap_adapter", SeverityInfo, ""},
	{"swap_adapter_complete", SeverityInfo, ""},
	{"external_resource_state_change", SeverityInfo, ""},
	{"rg_move", SeverityInfo, ""},
	{"rg_move_acquire", SeverityInfo, ""},
	{"rg_move_release", SeverityInfo, ""},
	{"rg_move_complete", SeverityInfo, ""},
	{"rg_acquire_failed", SeverityWarning, "hacmp.out of NODE shows the step that failed. The group moves to the next node if its policy allows it."},
	{"rg_release_failed", SeverityError, "Look at hacmp.out of NODE and stop what still runs of GROUP there, then: clmgr clear resource_group GROUP"},
	{"rg_error", SeverityError, "clmgr explain GROUP shows why GROUP cannot start. Repair the cause, then: clmgr clear resource_group GROUP"},
	{"rg_freed", SeverityInfo, ""},
	{"server_down", SeverityError, "Look at the application's own log on NODE. clRGinfo -m shows the state of the application."},
	{"server_restart", SeverityWarning, "If it happens again, look at the application's own log on NODE."},
	{"server_restart_complete", SeverityInfo, ""},
	{"server_killed", SeverityInfo, ""},
	{UserEventName, SeverityWarning, "This is your own event. clmgr query user_event shows its condition."},
	{"config_too_long", SeverityWarning, "Find out what hangs on NODE. It ends when its timeout has passed; MAX_EVENT_TIME sets when this event is raised."},
	{"foreign_resource", SeverityError, "A resource of GROUP was started on NODE by hand. Start and stop groups only with clmgr."},
	{"action_plan", SeverityWarning, "NODE is back after a failure, but not everything starts there by itself. When it works again: clmgr online node NODE"},
	{"quorum_at_risk", SeverityError, "Repair the cause that the reason names before the next failure."},
	{"quorum_restored", SeverityInfo, ""},
	{"repository_replaced", SeverityError, "Repair or replace the lost volume, then use it as a backup again: clmgr format repository"},
	{"repository_renewed", SeverityWarning, "If nobody has put the repository disk back to an earlier copy, it loses writes: replace it."},
	{"repository_backup_down", SeverityWarning, "Check that device on the nodes that cannot use it."},
	{"repository_backup_up", SeverityInfo, ""},
	{"verification", SeverityWarning, "clmgr verify cluster shows the finding and what to do."},
	{"reconfig_configuration_complete", SeverityInfo, ""},
	{"reconfig_staged", SeverityInfo, ""},
	{"resource_modify", SeverityInfo, ""},
	{"event_error", SeverityError, "A change of the configuration could not be made on NODE. clmgr explain GROUP shows the cause. Repair it and repeat the change."},
	{"vg_degraded", SeverityWarning, "Check the disks of that volume group on NODE before the next one fails."},
	{"vg_lost", SeverityError, "Check the disks and the paths to them on NODE. clRGinfo shows where GROUP runs now."},
	{"vg_restored", SeverityInfo, ""},
	{"state_disk_low", SeverityWarning, "Free space on that disk of NODE before the node has to hand over its groups."},
	{"state_disk_full", SeverityError, "Free space on that disk of NODE. The node then returns by itself; clRGinfo shows where its groups run."},
	{"state_disk_restored", SeverityInfo, ""},
	{"fallback_timer", SeverityInfo, ""},
	{"order", SeverityInfo, ""},
	{"order_dropped", SeverityWarning, "The order was not carried out, and will not be. Repair the cause that the reason names, and give it again."},
	{"member", SeverityInfo, ""}, {"node_rebuild", SeverityInfo, ""},
	{"node_rebuild_failed", SeverityError, "Nothing else was changed. Repair the cause that the reason names, then boot NODE from its rescue ISO again."},
	{"forced_configuration", SeverityError, "Some nodes were removed from the cluster. If they come back, they must join again: clmgr join cluster"},
	{"lock", SeverityInfo, ""},
	{"certificate", SeverityInfo, ""}, {"gossip_key", SeverityInfo, ""},
	{"cspoc", SeverityInfo, ""},
	{"backup_complete", SeverityInfo, ""},
	{"image_damaged", SeverityError, "An image has changed in its store, or is missing from it. Check the store's disk and mount, then back up again."},
	{"backup_failed", SeverityError, "clmgr query backup shows what has failed on which node. Repair the cause, then: clmgr start backup NAME"},
	{"update_progress", SeverityInfo, ""}, {"update_complete", SeverityInfo, ""},
	{"update_failed", SeverityError, "clmgr query update shows how to go on and how to go back."},
	{"backup_overdue", SeverityError, "There is no new backup, and the old ones get older. clmgr query backup shows the last run."},
	{"node_power_on", SeverityInfo, ""},
	{"node_power_on_failed", SeverityError, "NODE stays off. Find out why it was fenced, and switch it on by hand."},
	{"problem_found", SeverityWarning, "clmgr check -v shows the cause and what to do."}, {"problem_solved", SeverityInfo, ""},
	{"node_migration", SeverityInfo, ""}, {"node_migration_complete", SeverityInfo, ""},
	{"node_paused", SeverityWarning, "Find out what paused NODE. If a pause can last longer, raise TOLERANCE."},
	{"state_disk_stalled", SeverityWarning, "Check that disk of NODE and the paths to it."},
	{"quorum_interrupted", SeverityWarning, "Check the networks between the nodes. Groups stop if it lasts longer than BEARS in clmgr query cluster."},
	{"resource_restored", SeverityWarning, "Find out what removed it on NODE, such as a reload of the network settings."},
	{"address_conflict", SeverityError, "Find the other machine by the hardware address in the reason, and take the address from it."},
	{"condition_failed", SeverityWarning, "Repair on NODE what the reason names. Until then its groups prefer other nodes."}, {"condition_passed", SeverityInfo, ""},
	{"copy_stale", SeverityWarning, "NODE cannot take GROUP until its copy has caught up. clmgr explain GROUP shows how far it is."},
	{"copy_current", SeverityInfo, ""}, {"copy_overwrite", SeverityInfo, ""}, {"copy_discard", SeverityInfo, ""},
	{"copy_source", SeverityWarning, "The other copies of GROUP are kept until they follow. clmgr explain GROUP shows what each needs."},
	{"standby_failed", SeverityError, "NODE cannot take GROUP. Repair there what the reason names."},
	{"state_restored", SeverityWarning, "If nobody has restored a snapshot, look at the disks of those members."},
	{"node_absent", SeverityInfo, ""},
	{"site_down", SeverityError, "clmgr check says what runs, and what waits for you."},
	{"site_up", SeverityInfo, ""}, {"site_change", SeverityInfo, ""},
	{"decisions_lost", SeverityError, "Repeat the decisions that you still want, then run: clmgr clear node NODE"},
	{"site_down_complete", SeverityInfo, ""}, {"site_up_complete", SeverityInfo, ""},
	{EventCritical, SeverityError, "clmgr check -v shows the cause and what to do."}, {EventAllClear, SeverityInfo, ""},
	{"route_set", SeverityInfo, ""},
	{"route_failed", SeverityError, "Clients may not reach GROUP. Check the platform's API, and the agent of ROUTED_BY on NODE."},
}

// FindHappening finds an event of the history by name. It returns nil if there is none.
func FindHappening(name string) *Happening {
	for i := range happenings {
		if happenings[i].Name == name {
			return &happenings[i]
		}
	}
	return nil
}

// HappeningNames lists the events that the history can have.
func HappeningNames() []string {
	var out []string
	for i := range happenings {
		out = append(out, happenings[i].Name)
	}
	return out
}

// AdviceFor returns the advice with the node and group filled in.
func (h *Happening) AdviceFor(node, group string) string {
	return strings.NewReplacer("NODE", cmp.Or(node, "the node"), "GROUP", cmp.Or(group, "the group")).Replace(h.Advice)
}
