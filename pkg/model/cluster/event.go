package cluster

import (
	"fmt"
	"strings"
	"time"
)

// EventCommands are the administrator's programs that run around one event. They are executed by path with only fixed
// words as arguments, and receive the details in their environment (docs/tasks/events.md).
type EventCommands struct {
	Name string `json:"name"` // the event's name, one of KnownEvents
	// Notify runs when the event starts and when it has finished. Nothing ever waits for it.
	Notify string `json:"notify,omitempty"`
	// Pre and Post run before and after the event, one at a time. The node waits for them unless its lease runs out.
	Pre  []string `json:"pre,omitempty"`
	Post []string `json:"post,omitempty"`
	// FailOnError makes the event fail if a pre-command fails. Otherwise the failure is only recorded.
	FailOnError bool `json:"fail_on_error,omitempty"`
	// Recovery runs when the event fails, and the event is then retried, up to RecoveryLimit times (default 1).
	Recovery      string `json:"recovery,omitempty"`
	RecoveryLimit int    `json:"recovery_limit,omitempty"`
	// Timeout bounds each command; default 30 s. A command that exceeds it is killed with all its descendants and
	// counts as failed.
	Timeout time.Duration `json:"timeout,omitempty"`
}

// EventKind says where an event happens.
type EventKind string

// The kinds of events.
const (
	// EventOfCluster has already happened when a node learns of it. Its commands run on each node.
	EventOfCluster EventKind = "cluster"
	// EventOfGroup is work on a whole group: its commands run on the node that does it, around the work.
	EventOfGroup EventKind = "group"
	// EventOfResource is one step of that work and can be retried.
	EventOfResource EventKind = "resource"
)

// A KnownEvent is an event around which commands may run.
type KnownEvent struct {
	Name string
	Kind EventKind
	Doc  string
}

// knownEvents uses PowerHA's names where PowerHA has the event.
var knownEvents = []KnownEvent{
	{"node_up", EventOfCluster, "a node has started its cluster services"},
	{"node_up_complete", EventOfCluster, "a node has finished starting its cluster services"},
	{"node_lost", EventOfCluster, "a node has stopped sending heartbeats"},
	{"node_fence", EventOfCluster, "the cluster is fencing a node"},
	{"node_fence_failed", EventOfCluster, "a fence device could not fence a node"},
	{"fence_device_down", EventOfCluster, "a fence device does not answer; the cluster still tries it when it must fence a node"},
	{"fence_device_up", EventOfCluster, "a fence device answers again"},
	{"node_dead", EventOfCluster, "the cluster has confirmed that a node is dead"},
	{"node_down", EventOfCluster, "a node is down, or is stopping its cluster services"},
	{"node_down_complete", EventOfCluster, "a node has stopped its cluster services"},
	{"node_quarantined", EventOfCluster, "a node gets no more groups until an operator clears it"},
	{"cluster_notify", EventOfCluster, "the cluster needs a decision, because a node is silent and nothing confirms that it is dead"},
	{EventSiteDown, EventOfCluster, "the last node of a site is down"},
	{EventSiteDownComplete, EventOfCluster, "a site is down, and no group is moving any more"},
	{EventSiteUp, EventOfCluster, "the first node of a site is back"},
	{EventSiteUpComplete, EventOfCluster, "the first node of a site that is back has finished starting its cluster services"},
	{"network_down", EventOfCluster, "a node has lost a network"},
	{"network_up", EventOfCluster, "a node can use a network again"},
	{"fail_interface", EventOfCluster, "a network interface has failed"},
	{"join_interface", EventOfCluster, "a network interface works again"},
	{"swap_adapter", EventOfCluster, "a node is moving an address to another of its interfaces"},
	{"swap_adapter_complete", EventOfCluster, "a node has moved an address to another of its interfaces"},
	{"external_resource_state_change", EventOfCluster, "an operator has asked for a change to a group"},
	{"rg_move", EventOfCluster, "the cluster has decided to release a group"},
	{"rg_move_release", EventOfGroup, "a node releases a group"},
	{"stop_server", EventOfResource, "a node stops an application"},
	{"release_vg_fs", EventOfResource, "a node releases a file system, export or volume group"},
	{"release_service_addr", EventOfResource, "a node releases an address"},
	{"rg_move_acquire", EventOfGroup, "a node acquires a group"},
	{"acquire_service_addr", EventOfResource, "a node acquires an address"},
	{"get_disk_vg_fs", EventOfResource, "a node acquires a volume group, file system or export"},
	{"start_server", EventOfResource, "a node starts an application"},
	{"rg_move_complete", EventOfCluster, "a group is online"},
	{EventSiteChange, EventOfCluster, "a group is online in another site than before, or for the first time in one"},
	{"rg_acquire_failed", EventOfCluster, "a node could not acquire a group"},
	{"rg_release_failed", EventOfCluster, "a node could not release a group"},
	{"rg_error", EventOfCluster, "a group is in ERROR and needs an operator"},
	{"server_down", EventOfCluster, "an application has failed, and no restarts are left"},
	{"server_restart", EventOfCluster, "an application has failed, and its node restarts it"},
	{"server_restart_complete", EventOfCluster, "a restarted application runs again"},
	{"vg_degraded", EventOfCluster, "a volume group has lost disks, but no data"},
	{"vg_lost", EventOfCluster, "a volume group has lost data, or was closed"},
	{"vg_restored", EventOfCluster, "a volume group has all its disks again"},
	{UserEventName, EventOfCluster, "an event of your own has happened; its text begins with its name"},
	{"config_too_long", EventOfCluster, "an action takes longer than it should"},
	{"reconfig_configuration_complete", EventOfCluster, "the definition has changed"},
}

// KnownEvents lists the events around which commands may run, in the order in which they follow each other. It must not be changed.
func KnownEvents() []KnownEvent { return knownEvents }

// FindEvent finds an event by name. It returns nil if there is none.
func FindEvent(name string) *KnownEvent {
	for i := range knownEvents {
		if knownEvents[i].Name == name {
			return &knownEvents[i]
		}
	}
	return nil
}

// EventCommands returns the commands of an event, or nil if there are none.
func (d *Definition) EventCommands(event string) *EventCommands {
	for i := range d.Events {
		if d.Events[i].Name == event {
			return &d.Events[i]
		}
	}
	return nil
}

// Limits and defaults of event commands.
const (
	maxEventCommands    = 8
	MaxRecoveryLimit    = 10
	MaxEventTimeout     = time.Hour
	DefaultEventTimeout = 30 * time.Second
)

func (v methodRules) events() {
	for i := range v.d.Events {
		v.event(fmt.Sprintf("events[%d].", i), &v.d.Events[i])
	}
}

func (v methodRules) event(p string, e *EventCommands) {
	known := FindEvent(e.Name)
	if known == nil {
		var all []string
		for _, k := range knownEvents {
			all = append(all, k.Name)
		}
		v.add(p+"name", "one of "+strings.Join(all, ", "), "unknown event %q%s", Shortened(e.Name), DidYouMean(e.Name, all))
	}
	v.script(p+"notify", e.Notify, false)
	v.commands(p+"pre", e.Pre)
	v.commands(p+"post", e.Post)
	v.script(p+"recovery", e.Recovery, false)
	if e.Notify == "" && len(e.Pre)+len(e.Post) == 0 && e.Recovery == "" {
		v.add(p+"name", "notify, pre, post or recovery", "the event %s has no command", e.Name)
	}
	happened := known != nil && known.Kind == EventOfCluster
	if happened && e.FailOnError {
		v.add(p+"fail_on_error", "leave it out", "the event %s has already happened when its commands run, so it cannot fail", e.Name)
	}
	if happened && e.Recovery != "" {
		v.add(p+"recovery", "leave it out", "the event %s has already happened when its commands run, so it cannot be repeated", e.Name)
	}
	if known != nil && known.Kind == EventOfGroup && e.Recovery != "" && !e.FailOnError {
		v.add(p+"recovery", "fail_on_error: true, or recovery of the step that fails: start_server, get_disk_vg_fs, ...",
			"for %s only the pre-commands can be repeated, and they fail only with fail_on_error", e.Name)
	}
	if e.RecoveryLimit < 0 || e.RecoveryLimit > MaxRecoveryLimit {
		v.add(p+"recovery_limit", fmt.Sprintf("1 to %d", MaxRecoveryLimit), "%d tries are not allowed", e.RecoveryLimit)
	} else if e.RecoveryLimit != 0 && e.Recovery == "" {
		v.add(p+"recovery_limit", "leave it out, or set recovery", "recovery_limit needs a recovery command")
	}
	v.within(p+"timeout", e.Timeout, MaxEventTimeout)
}

func (v methodRules) commands(path string, list []string) {
	if len(list) > maxEventCommands {
		v.add(path, fmt.Sprintf("at most %d", maxEventCommands), "there are %d commands", len(list))
		return
	}
	for i, c := range list {
		v.script(fmt.Sprintf("%s[%d]", path, i), c, true)
	}
	v.distinct(path, list)
}
