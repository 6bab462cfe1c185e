package verify

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Mirror describes the set-up of one mirrored disk on a node.
type Mirror struct {
	Unusable string `json:"unusable,omitempty"` // why the node cannot run it
	Version  string `json:"version,omitempty"`  // of the module; empty if it is not loaded
	// Service means that drbd.service is enabled, and AutoPromotes that opening the device would make it primary.
	Service      bool `json:"service,omitempty"`
	AutoPromotes bool `json:"auto_promotes,omitempty"`
	// Stoppers lists the units of drbd-utils that end all connections when they stop, unless they are masked.
	Stoppers []string `json:"stoppers,omitempty"`
	// SeenByLVM means that LVM scans the disk below the mirror. It is only checked for a group with volume groups.
	SeenByLVM bool `json:"seen_by_lvm,omitempty"`
	// BootLine is the line of the system's table that mounts the disk below the mirror, or 0.
	BootLine int `json:"boot_line,omitempty"`
	// Swaps lists the swap space on the mirror.
	Swaps []string `json:"swaps,omitempty"`
}

// testedDRBD is the series of DRBD's module with which Holdfast is tested.
const testedDRBD = "8.4."

var mirrorChecks = []Check{
	{ID: "V0420", Severity: api.SeverityError, Title: "both nodes can run the mirrored disk", Needs: []string{"mirrors"},
		Why: "this node cannot keep a copy", Fix: "repair the cause that the finding names",
		run: eachMirror(func(m Mirror, _ *cluster.MirroredDisk) string { return m.Unusable })},
	{ID: "V0421", Severity: api.SeverityWarning, Title: "Holdfast is tested with this version of DRBD", Needs: []string{"mirrors"},
		Why: "only DRBD 8.4 is tested; version 9 follows its source, but has run only on a stand-in",
		Fix: "use the module of Linux itself, or try a move and a power cut of each node before you rely on it, and add a waiver",
		run: eachMirror(func(m Mirror, _ *cluster.MirroredDisk) string {
			return phrase.If(m.Version != "" && !strings.HasPrefix(m.Version, testedDRBD), "the module has version "+m.Version)
		})},
	{ID: "V0422", Severity: api.SeverityError, Title: "drbd.service is disabled", Needs: []string{"mirrors"},
		Why: "at a shutdown it takes all DRBD devices down, and the primary then goes on alone before the cluster knows",
		Fix: "systemctl disable drbd.service (without --now, which would stop the devices)",
		run: eachMirror(func(m Mirror, _ *cluster.MirroredDisk) string { return phrase.If(m.Service, "drbd.service is enabled") })},
	{ID: "V0423", Severity: api.SeverityError, Title: "DRBD does not promote by itself", Needs: []string{"mirrors"},
		Why: "any program that opens the device could make a stale copy primary",
		Fix: "take the node offline and bring it online again, which restores Holdfast's options",
		run: eachMirror(func(m Mirror, _ *cluster.MirroredDisk) string { return phrase.If(m.AutoPromotes, "auto-promote is on") })},
	{ID: "V0424", Severity: api.SeverityError, Title: "LVM does not see the disk below a mirror with a volume group", Needs: []string{"mirrors"},
		Why: "LVM would find the volume group there too, and could write to one copy only",
		Fix: `reject the disk in /etc/lvm/lvm.conf, as in devices { global_filter = ["r|^/dev/vg0/shop$|"] }, and rebuild the initramfs`,
		run: eachMirror(func(m Mirror, disk *cluster.MirroredDisk) string {
			return phrase.If(m.SeenByLVM, "LVM scans "+disk.Disk)
		})},
	{ID: "V0425", Severity: api.SeverityError, Title: "the system does not mount the disk below a mirror", Needs: []string{"mirrors"}, run: checkBackingMounts,
		Why: "its writes would not be mirrored, and DRBD could not attach the disk", Fix: "remove the entry"},
	{ID: "V0426", Severity: api.SeverityError, Title: "no system file, log or swap space is on a mirrored disk", Needs: []string{"mirrors"}, run: checkMirrorUse,
		Why: "a mirror freezes until the cluster has recorded the loss of the other copy, and the node must keep working to record it",
		Fix: "keep only the application's own directories on the mirror, and swap to a local disk"},
	{ID: "V0427", Severity: api.SeverityWarning, Title: "DRBD's graceful units are masked", Needs: []string{"mirrors"},
		Why: "if a package upgrade or a restart of the network stops one, the primary goes on alone before the cluster knows",
		Fix: "systemctl mask UNIT (without --now, which would stop the devices)",
		run: eachMirror(func(m Mirror, _ *cluster.MirroredDisk) string {
			return phrase.If(len(m.Stoppers) > 0, "not masked: "+strings.Join(m.Stoppers, ", "))
		})},
}

// eachMirrorOn calls f for every mirrored disk on every node of its group.
func (in *Input) eachMirrorOn(f func(node string, m Mirror, disk *cluster.MirroredDisk)) {
	in.each([]string{"mirrors"}, func(n *cluster.Node, facts *Facts) {
		for _, name := range slices.Sorted(maps.Keys(facts.Mirrors)) {
			if disk := in.Definition.MirroredDisk(name); disk != nil {
				f(n.Name, facts.Mirrors[name], disk)
			}
		}
	})
}

// eachMirror makes a check from a function that says what is wrong, or returns "".
func eachMirror(fault func(Mirror, *cluster.MirroredDisk) string) func(*Input, *hits) {
	return func(in *Input, h *hits) {
		in.eachMirrorOn(func(node string, m Mirror, disk *cluster.MirroredDisk) {
			if saw := fault(m, disk); saw != "" {
				h.add(node, "mirrored_disk "+disk.Name, "%s", saw)
			}
		})
	}
}

func checkBackingMounts(in *Input, h *hits) {
	in.eachMirrorOn(func(node string, m Mirror, disk *cluster.MirroredDisk) {
		if m.BootLine > 0 {
			h.add(node, "mirrored_disk "+disk.Name, "line %d of the system's table mounts %s at boot", m.BootLine, disk.Disk)
		}
	})
}

// systemData are directories that the system's own services write to. V0414 has those that no group may mount on.
var systemData = []string{"/var/log", "/var/log/journal", "/var/log/audit", "/var/tmp", "/tmp", "/var/spool", "/var/lib/systemd", "/var/lib/drbd"}

func checkMirrorUse(in *Input, h *hits) {
	in.eachMirrorOn(func(node string, m Mirror, disk *cluster.MirroredDisk) {
		for _, swap := range m.Swaps {
			h.add(node, "mirrored_disk "+disk.Name, "the node swaps to %s", swap)
		}
	})
	in.eachGroup(func(g *cluster.ResourceGroup) {
		for _, name := range g.FileSystems {
			f := in.Definition.FileSystem(name)
			if f == nil || len(g.MirroredDisks) == 0 {
				continue
			}
			for _, dir := range systemData {
				if cluster.Below(dir, f.MountPoint) {
					h.add("", "file_system "+name, "%s would be on mirrored disk %s", dir, g.MirroredDisks[0])
					break
				}
			}
		}
	})
}
