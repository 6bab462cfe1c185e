package cluster

import (
	"fmt"
	"slices"
	"strings"
)

func (v resourceRules) promotable(p string, a *ApplicationController) {
	switch {
	case !a.Promotable && a.CopyMethod != "":
		v.add(p+".copy_method", "promotable: true, or leave it out", "only a promotable application has a copy_method")
	case !a.Promotable:
	case a.Agent != AgentPgsql && a.Agent != AgentPgsqlms:
		v.add(p+".promotable", "the agent "+AgentPgsql+" or "+AgentPgsqlms+", or "+InsteadOfPromotion,
			"Holdfast cannot tell which copy of this application is current")
	default:
		v.oneOf(p+".params.rep_mode", a.RepMode(), "sync", "async")
		if a.CopyMethod != NoCopyMethod {
			v.script(p+".copy_method", a.CopyMethod, false)
		}
	}
}

func (v resourceRules) mirroredDisks() {
	users, ports := map[string]string{}, map[int]string{} // by device and by port
	for _, f := range v.d.FileSystems {
		users[oneName(f.Device)] = "file_system " + f.Name
	}
	for _, r := range v.d.RawDisks {
		users[oneName(r.Device)] = "raw_disk " + r.Name
	}
	for _, r := range v.d.Repositories {
		users[oneName(r.Device)] = "repository " + r.Name
	}
	for i, m := range v.d.MirroredDisks {
		p := fmt.Sprintf("mirrored_disks[%d].", i)
		switch {
		case !strings.HasPrefix(m.Disk, "/dev/") || Below(m.Disk, MirrorDeviceDir) || strings.HasPrefix(m.Disk, "/dev/drbd"):
			v.add(p+"disk", "the local disk that stores the copy, by a path that is the same on both nodes, for example /dev/vg0/shop",
				"the disk %q is not valid", m.Disk)
		case !v.absolute(p+"disk", m.Disk):
		case users[oneName(m.Disk)] != "":
			v.add(p+"disk", "another disk; a file system on the mirror has the device "+m.Device(),
				"%s already belongs to %s, whose writes would not be mirrored", m.Disk, users[oneName(m.Disk)])
		case slices.ContainsFunc(v.d.VolumeGroups, func(g VolumeGroup) bool { return OnVolumeGroup(m.Disk, g.Name) }):
			v.add(p+"disk", "a disk of the node's own", "%s is in a volume group that moves between nodes, but each node needs its copy all the time", m.Disk)
		}
		users[oneName(m.Disk)] = "mirrored_disk " + m.Name
		if v.has("raw_disk", m.Name) {
			v.add(p+"name", "another name", "%s is also the device of raw_disk %s", m.Device(), m.Name)
		}
		if m.Network == "" && len(v.d.Networks) > 1 {
			v.add(p+"network", v.choice("network", ""), "the network that carries the writes is missing")
		}
		v.inRange(p+"port", m.Port, 1, 65535)
		if other, taken := ports[m.Port]; taken {
			v.add(p+"port", "a port of its own", "mirrored_disk %s already uses port %d", other, m.Port)
		}
		ports[m.Port] = m.Name
	}
}

// replicated checks the groups that have a replicated resource, and the file systems on mirrored disks.
func (v groupRules) replicated() {
	for i := range v.d.ResourceGroups {
		g, p := &v.d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d].", i)
		names, key := slices.Clone(g.MirroredDisks), "mirrored_disks"
		for _, name := range g.Applications {
			if k, ok := v.known["application_controller"][name]; ok && v.d.ApplicationControllers[k].Promotable {
				names, key = append(names, name), "applications"
				v.dataStays(p, g, &v.d.ApplicationControllers[k])
			}
		}
		switch {
		case len(names) > 1:
			v.add(p+key, "one group for each, tied by a same-node dependency",
				"%s each have copies of their own, but a group can have only one such resource", strings.Join(names, " and "))
		case len(names) == 1 && g.Concurrent():
			v.add(p+"startup", "OFAN", "%s has one primary, so its group cannot run on all nodes (OAAN)", names[0])
		case len(g.MirroredDisks) == 1:
			v.mirrorNodes(p, g)
		}
	}
	for i, r := range v.d.RawDisks {
		name, ok := strings.CutPrefix(r.Device, MirrorDeviceDir+"/")
		if at, used := v.usedBy["raw_disk"][r.Name]; ok && used && v.has("mirrored_disk", name) && !slices.Contains(v.d.ResourceGroups[at].MirroredDisks, name) {
			v.add(fmt.Sprintf("raw_disks[%d].device", i), "name the mirrored disk in group "+v.d.ResourceGroups[at].Name+" too",
				"%s exists only where the group of mirrored_disk %s runs", r.Device, name)
		}
	}
	for i, f := range v.d.FileSystems {
		name, ok := strings.CutPrefix(f.Device, MirrorDeviceDir+"/")
		at := v.groupOf(f.Name)
		if ok && at >= 0 && v.has("mirrored_disk", name) && !slices.Contains(v.d.ResourceGroups[at].MirroredDisks, name) {
			v.add(fmt.Sprintf("file_systems[%d].device", i), "name the mirrored disk in group "+v.d.ResourceGroups[at].Name+" too",
				"%s exists only where the group of mirrored_disk %s runs", f.Device, name)
		}
	}
}

// dataStays checks that a promotable application's data does not move with its group.
func (v groupRules) dataStays(p string, g *ResourceGroup, a *ApplicationController) {
	for _, name := range g.FileSystems {
		if k, ok := v.known["file_system"][name]; ok && a.Params["pgdata"] != "" && Below(a.Params["pgdata"], v.d.FileSystems[k].MountPoint) {
			v.add(p+"file_systems", "a local file system of each node, or an application that is not promotable",
				"the data of %s lies in file_system %s, which is mounted on one node only, but each standby needs its own", a.Name, name)
		}
	}
}

func (v groupRules) mirrorNodes(p string, g *ResourceGroup) {
	m := v.d.MirroredDisk(g.MirroredDisks[0])
	if m == nil {
		return
	}
	if len(g.Nodes) != 2 {
		v.add(p+"nodes", "exactly two nodes; to replace one, name the other and the new one",
			"mirrored_disk %s has two copies, but the group has %d nodes", m.Name, len(g.Nodes))
	}
	for _, name := range g.Nodes {
		if n := v.node(name); n != nil && v.addressesKnown() && v.has("network", m.Network) && n.Addresses[m.Network] == "" {
			v.add(p+"nodes", "a network of both nodes for the mirrored disk", "%s has no address on network %s, which mirrored_disk %s uses", name, m.Network, m.Name)
		}
	}
}
