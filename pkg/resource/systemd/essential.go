package systemd

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The names in these lists are patterns, and have no suffix.
var (
	ownUnits = []string{"holdfast", "holdfast-deadman", "holdfast-services", "holdfast-shutdown", "holdfast-softdog", "holdfast-snmp"}

	systemUnits = []string{"systemd-*", "dbus", "dbus-broker", "udev", "polkit", "user@*", "getty@*", "serial-getty@*", "ssh", "sshd",
		"networking", "network", "ifup@*", "NetworkManager", "wicked", "wickedd*",
		"multipathd", "iscsid", "iscsi", "open-iscsi", "lvm2-*", "dm-event", "blk-availability"}

	// workloadUnits are systemd's templates for things that an administrator may well move between nodes.
	workloadUnits = []string{"systemd-nspawn@*", "systemd-vmspawn@*", "systemd-cryptsetup@*", "systemd-journal-remote", "systemd-journal-gatewayd"}
)

// essential says why no group may have the unit, or returns "". The cluster stops a group's unit on all nodes but one.
func essential(u unit) string {
	const cannot = ", so it cannot be in a group, which runs on one node only. Use another AGENT"
	for _, name := range append([]string{u.name}, u.names...) {
		stem := strings.TrimSuffix(name, path.Ext(name))
		in := func(patterns []string) bool {
			return slices.ContainsFunc(patterns, func(p string) bool { ok, _ := path.Match(p, stem); return ok }) // the patterns are valid
		}
		switch {
		case path.Ext(name) == ".mount":
			if stem == "-" || cluster.NeededBySystem("/"+strings.ReplaceAll(stem, "-", "/")) {
				return u.name + " is a file system of the node itself" + cannot
			}
		case in(ownUnits):
			return u.name + " is a part of Holdfast" + cannot
		case in(systemUnits) && !in(workloadUnits):
			return "every node needs " + u.name + cannot
		}
	}
	return ""
}
