package pacemaker

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// isState begins the text about something that an operator has asked for, and that a cluster file does not hold.
const isState = "this is state, which a cluster file does not hold, so "

// internalProperties concern only Pacemaker's own daemons.
var internalProperties = strings.Fields(`dc-version cluster-infrastructure last-lrm-refresh expected-quorum-votes dc-deadtime
	cluster-delay cluster-recheck-interval election-timeout shutdown-escalation crmd-integration-timeout join-integration-timeout
	crmd-finalization-timeout join-finalization-timeout crmd-transition-delay transition-delay transition-idle-timeout
	pe-error-series-max pe-warn-series-max pe-input-series-max batch-limit migration-limit node-action-limit load-threshold
	cluster-ipc-limit remove-after-stop short-resource-names stop-orphan-resources stop-orphan-actions stop-removed-resources
	cancel-removed-actions enable-startup-probes concurrent-fencing stonith-max-attempts fence-reaction startup-fencing
	node-pending-timeout fence-remote-without-quorum node-health-base node-health-green node-health-yellow node-health-red
	shutdown-lock-limit`)

// translateCluster translates what belongs to no resource.
func (t *translation) translateCluster() {
	name := t.cib.Properties.Text("cluster-name")
	ringName := t.nodes.corosync.find("totem.cluster_name")
	if ringName != nil && name == "" {
		name = ringName.Value
	}
	t.def.Name = "imported"
	if name != "" {
		t.def.Name = t.b.Name("cluster", name)
	}
	if ringName != nil {
		ringName.became(importer.Translated, t.cluster(), "")
	}
	t.nodes.corosync.keepPatience(t.cluster())
	t.nodes.translateAttributes(t.cib)
	for name, v := range t.cib.Properties {
		into := nothing
		if name == "cluster-name" {
			into = t.cluster()
		}
		t.log.kept(v.From, into, propertyChange(name, v.Text))
	}
	for _, f := range t.cib.Faults {
		t.log.refused(f.Element, "%s", f.Why)
	}
	for _, f := range t.cib.Void {
		t.log.changed(f.Element, nothing, "Pacemaker ignores it, because %s", f.Why)
	}
	for _, e := range t.cib.Status {
		t.log.changed(e, nothing, "%sit is left out", isState)
	}
	for _, e := range t.cib.Templates {
		t.log.changed(e, nothing, "its values are written into each resource that uses it")
	}
	for _, e := range t.cib.Tags {
		t.log.changed(e, nothing, "Holdfast has no tags; a constraint on one applies to each of its resources")
	}
	for _, e := range t.cib.ACLs {
		if t.cib.Properties.Bool("enable-acl", false) {
			t.log.refused(e, "Holdfast has fixed roles, which each node's own file gives to users; see docs/reference/security.md")
		} else {
			t.log.changed(e, nothing, "Pacemaker ignores it, because enable-acl is not set")
		}
	}
	for _, a := range t.cib.Alerts {
		t.translateAlert(a)
	}
}

// propertyChange says how Holdfast differs from what a cluster property asks for, or returns "" if it does not.
func propertyChange(name, value string) string {
	on := cib.ParseBool(value, false)
	unless := func(same bool, change string) string {
		if same {
			return ""
		}
		return change
	}
	switch name {
	case "cluster-name", "symmetric-cluster", "stonith-action", "stonith-timeout", "enable-acl":
		return ""
	case "stonith-enabled":
		return unless(on, "Holdfast always needs proof that a node is dead, from its watchdog or from a fence device; see docs/tasks/fencing.md")
	case "no-quorum-policy":
		return unless(value == "stop", "a node without a majority always stops its groups, so two nodes need a third vote")
	case "have-watchdog", "stonith-watchdog-timeout":
		return "Holdfast's deadman uses the watchdog, with its own timings; see docs/reference/timing.md"
	case "maintenance-mode":
		return unless(!on, isState+"Holdfast manages the groups")
	case "stop-all-resources":
		return unless(!on, isState+"the groups start with the cluster")
	case "start-failure-is-fatal":
		return unless(on, "a group whose start has failed always tries its next node")
	case "placement-strategy":
		return unless(value == "default", "a group takes the first node of its list that has room for all of its resources, "+
			"and no running group is moved to make room")
	case "node-health-strategy":
		return unless(value == "none", "Holdfast has no health attributes; use conditions")
	case "priority-fencing-delay":
		return "nodes never race to fence each other, because only the majority fences"
	case "shutdown-lock":
		return unless(!on, "you choose at each stop whether the groups move: clmgr offline node NAME MANAGE=...")
	case "default-resource-failure-stickiness":
		return unless(cib.ParseScore(value) == 0, failureStickiness)
	}
	if slices.Contains(internalProperties, name) {
		return "left out, because it only concerns Pacemaker's own daemons"
	}
	return "left out, because it is not an option of Pacemaker; an agent or a tool may keep its state there"
}

// translateAlert makes a notification of Pacemaker's sample alert for mail. Other programs expect its variables.
func (t *translation) translateAlert(a cib.Alert) {
	isMail := strings.HasPrefix(path.Base(a.Path), "alert_smtp") && len(a.Recipients) > 0 &&
		!slices.ContainsFunc(a.Recipients, func(r string) bool { return !strings.Contains(r, "@") })
	if !isMail || len(t.def.Methods) == cluster.MaxObjects {
		t.log.refused(a.Element, "its program expects Pacemaker's variables; set up a notification instead (docs/tasks/notifications.md)")
		return
	}
	into := importer.Object{Class: "method", Name: t.b.NewName("method", a.Element.ID())}
	t.def.Methods = append(t.def.Methods, cluster.Method{Name: into.Name, Type: cluster.MethodNotify, Contacts: a.Recipients,
		Server: t.b.FillIn(into, "mail.example.com", "the mail server"), From: t.b.FillIn(into, "cluster@example.com", "the sender")})
	t.log.changed(a.Element, into, "Holdfast mails its own warnings and errors to the recipients")
}
