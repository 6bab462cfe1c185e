package pacemaker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// The limits of Holdfast's applications and monitors.
const (
	maxRestarts        = 100
	maxMonitorInterval = 1024 * time.Second
	maxTimeout         = 24 * time.Hour
	maxMonitors        = 8
)

// monitorOps returns the operations that become monitors: those that watch the member where its group runs.
func monitorOps(m *member) []*cib.Op {
	with := func(role cib.Role) []*cib.Op {
		return slices.DeleteFunc(slices.Clone(m.Ops), func(op *cib.Op) bool {
			return op.Name != "monitor" && op.Name != "status" || op.Interval == 0 || op.Role != role
		})
	}
	ops := with("")
	if promoted := with(cib.Promoted); m.kind == database && len(promoted) > 0 {
		ops = promoted
	}
	if m.Class == "lsb" || m.Class == "heartbeat" {
		return ops[:min(len(ops), 1)]
	}
	return ops[:min(len(ops), maxMonitors)]
}

// operations gives an application its timeouts and monitors.
func (w *writer) operations(m *member, a *cluster.ApplicationController, into importer.Object) {
	monitors := monitorOps(m)
	for _, op := range m.Ops {
		timeout, action, change := min(op.Timeout(), maxTimeout), op.Meta.Text("on-fail"), ""
		switch {
		case op.Name == "start" || op.Name == "promote" && a.Promotable:
			a.StartTimeout = max(a.StartTimeout, timeout)
			if action != "" && action != "restart" {
				change = "on-fail=" + action + " is left out: a group whose start has failed tries its next node"
			}
		case op.Name == "stop" || op.Name == "demote" && a.Promotable:
			a.StopTimeout = max(a.StopTimeout, timeout)
			if action != "" && action != "fence" && action != "block" {
				change = "on-fail=" + action + " is left out: a failed stop follows on_release_failure of the group"
			}
		case slices.Contains(monitors, op):
			change = w.monitor(m, op, a)
		case op.Name == "monitor":
			change = "left out, because Holdfast probes and watches the other nodes in its own way"
		default:
			change = "left out, because Holdfast does not call this action, or has no timeout for it alone"
		}
		w.log.kept(op.Element, into, change)
		for name, v := range op.Meta {
			w.log.kept(v.From, into, operationOptionChange(op, name, v))
		}
		for name, v := range op.Params {
			if name == "OCF_CHECK_LEVEL" && slices.Contains(monitors, op) && a.Agent != "" {
				w.log.translated(v.From, into)
			} else {
				w.log.changed(v.From, into, "left out, because an agent gets the same parameters for every action")
			}
		}
	}
	if len(monitors) == 0 && a.Agent != "" {
		w.log.changed(m.Element, into, "Pacemaker does not monitor it, but Holdfast does every 10s, and moves the group after three restarts")
	}
}

func operationOptionChange(op *cib.Op, name string, v cib.Value) string {
	switch name {
	case "timeout", "on-fail", "enabled", "disabled":
		return ""
	case "start-delay":
		if op.Name == "monitor" || cib.ParseDuration(v.Text) == 0 {
			return ""
		}
	}
	return "the option " + name + " is left out, because Holdfast has no such setting"
}

// monitor writes the monitor for an operation, and says how it differs.
func (w *writer) monitor(m *member, op *cib.Op, a *cluster.ApplicationController) string {
	var changes []string
	restarts, action, change := reaction(m, op)
	monitor := cluster.ApplicationMonitor{Name: w.b.NewName("application_monitor", a.Name+"_monitor"),
		RestartCount: &restarts, FailureAction: action}
	monitor.MonitorInterval = min(op.Interval, maxMonitorInterval)
	if op.Interval > maxMonitorInterval {
		changes = append(changes, "the interval is shortened to "+cluster.FormatDuration(maxMonitorInterval))
	}
	if a.Agent == "" {
		monitor.Type = "custom"
		monitor.MonitorMethod, monitor.MonitorArgs = statusCommand(m, a)
		if op.Timeout() > monitor.MonitorInterval {
			changes = append(changes, "the script's status must answer within the interval")
		}
	} else {
		monitor.Type, monitor.Depth = "agent", min(max(0, op.Params.Int(0, "OCF_CHECK_LEVEL")), 100)
		a.MonitorTimeout = max(a.MonitorTimeout, min(op.Timeout(), maxTimeout))
	}
	round := cluster.DefaultCustomStabilization
	if delay := min(cib.ParseDuration(op.Meta.Text("start-delay")), time.Hour); delay > round {
		monitor.Stabilization, round = delay, delay
	}
	round += monitor.MonitorInterval
	if expiry := m.Meta["failure-timeout"]; cib.ParseDuration(expiry.Text) > 0 {
		after := cib.ParseDuration(expiry.Text)
		w.def.Settings.FailureWindow = min(max(w.def.Settings.FailureWindow, after), 366*24*time.Hour)
		if after < time.Duration(restarts)*round {
			w.log.changed(expiry.From, nothing, "failures are forgotten later, after as long as all restarts can take")
		} else if restarts > 0 {
			monitor.RestartInterval = after
		}
	}
	w.def.ApplicationMonitors, a.Monitors = append(w.def.ApplicationMonitors, monitor), append(a.Monitors, monitor.Name)
	w.log.translated(op.Element, importer.Object{Class: "application_monitor", Name: monitor.Name})
	if change != "" {
		changes = append(changes, change)
	}
	return strings.Join(changes, "; ")
}

// The shell lines that ask a script, which is their $0.
const (
	// An init script may pass the question on to systemd. Its unit then stays "active (exited)" when the service has died,
	// so only the script's own code can tell.
	initStatus = `"$0" "$@" && { [ "$(systemctl show -p SubState --value "${0##*/}" 2>&1)" != exited ] || SYSTEMCTL_SKIP_REDIRECT=1 "$0" "$@"; }`
	// A script of Heartbeat may end with 0, and only print that its service is stopped.
	heartbeatStatus = `said=$("$0" "$@") && case $said in *[Ss]topped*|*[Nn]ot*[Rr]unning*) exit 3;; esac`
)

// statusCommand returns the command that asks an application's script for its status, as Pacemaker does.
func statusCommand(m *member, a *cluster.ApplicationController) (program string, args []string) {
	line := initStatus
	if m.Class == "heartbeat" {
		line = heartbeatStatus
	}
	return "/bin/sh", slices.Concat([]string{"-c", line, a.StartScript}, a.StartArgs[:len(a.StartArgs)-1], []string{"status"})
}

// reaction returns what follows a failed monitor, and how that differs from Pacemaker.
func reaction(m *member, op *cib.Op) (restarts int, action, change string) {
	switch onFail := op.Meta.Text("on-fail"); onFail {
	case "ignore", "block":
		return 0, "notify", ""
	case "stop":
		return 0, "notify", "on-fail=stop becomes a notification, and the group keeps running"
	case "fence", "standby":
		return 0, "fallover", "on-fail=" + onFail + " moves this group only, and leaves the node alone"
	}
	threshold := cmp.Or(max(0, m.Meta.Int(0, "migration-threshold")), int(cib.Infinity))
	if threshold-1 > maxRestarts {
		return maxRestarts, "fallover", fmt.Sprintf("the group moves after %d restarts, which is the most that Holdfast allows", maxRestarts)
	}
	return threshold - 1, "fallover", ""
}

const failureStickiness = "failures do not change scores; the monitor's restart_count says when a group moves"

// options accounts for a resource of a group, and for its meta attributes.
func (w *writer) options(r *cib.Resource, group importer.Object) {
	m := w.memberOf[r]
	if r.Kind == cib.Primitive && m == nil {
		return
	}
	w.log.translated(r.Element, group)
	w.utilization(r.Utilization, group)
	for name, v := range r.Meta {
		if name == "target-role" && cib.ParseRole(v.Text) == cib.Stopped {
			w.b.Note("Some resources are stopped on purpose (target-role), but Holdfast starts every group whole. " +
				"Take them out of the file if they must not start")
		}
		into := group
		if v.From.Spare { // A default belongs to no single group.
			into = nothing
		}
		w.log.kept(v.From, into, optionChange(r, m, name, v.Text, group.Name))
	}
	if m == nil {
		for _, v := range r.Params { // Its members have inherited them.
			w.log.translated(v.From, group)
		}
	}
}

// optionChange says how Holdfast differs from what a meta attribute asks for, or returns "" if it does not. m is nil
// for a group or a clone.
func optionChange(r *cib.Resource, m *member, name, value, group string) string {
	on, top := cib.ParseBool(value, false), r.Top()
	switch role := cib.ParseRole(value); {
	case name == "target-role" && (role == cib.Stopped || role == cib.Unpromoted && top.Promotable):
		return fmt.Sprintf("%sit starts with the cluster. To stop it: clmgr offline resource_group %s", isState, group)
	case name == "is-managed" && !cib.ParseBool(value, true), name == "maintenance" && on:
		return fmt.Sprintf("%sHoldfast manages it. To leave it alone: clmgr suspend resource_group %s", isState, group)
	case name == "resource-stickiness" && cib.ParseScore(value) < 0:
		return "a group is never moved just because it runs"
	case name == "migration-threshold" && m != nil && m.kind < application && m.Parent == nil:
		return "failures of addresses and storage are not counted: they are restored, or else the group moves"
	case name == "failure-timeout":
		return "it sets restart_interval, and the longest one is the failure_window of the whole cluster"
	case name == "resource-failure-stickiness" && cib.ParseScore(value) != 0:
		return failureStickiness
	case name == "multiple-active":
		return "a second copy is stopped, and the group's own keeps running"
	case name == "requires" && value != "fencing":
		return "every group needs a majority, and proof that its last node has stopped it"
	case name == "critical" && !on:
		return "the failure of any resource counts for its whole group"
	case name == "collocated" && !on:
		return "the members of a group always share a node"
	case name == "ordered" && on && r.Kind == cib.Clone:
		return "the instances start side by side"
	case name == "notify" && on && top.Kind == cib.Clone && !top.Promotable:
		return "the agent is not notified of the other instances"
	case name == "clone-min" && cib.ParseScore(value) > 1:
		return "one instance is enough for the groups that wait for it"
	case slices.Contains(knownOptions, name):
		return ""
	}
	return "left out, because Holdfast has no such option"
}

// knownOptions are the meta attributes that Holdfast follows, apart from the values that optionChange names.
var knownOptions = strings.Fields(`target-role is-managed maintenance resource-stickiness migration-threshold priority
	resource-failure-stickiness requires critical collocated ordered notify interleave clone-min clone-max clone-node-max
	globally-unique promotable promoted-max promoted-node-max allow-migrate`)
