package cluster

// The finders return nil for a name that the definition does not hold. They search, unless the definition is Indexed.

import (
	"slices"
	"strings"
)

// Node finds a node by name.
func (d *Definition) Node(name string) *Node {
	return find(d.Nodes, name, func(n *Node) string { return n.Name })
}

// NodeNames lists the names of the nodes, in the order of the definition.
func (d *Definition) NodeNames() []string {
	var out []string
	for _, n := range d.Nodes {
		out = append(out, n.Name)
	}
	return out
}

// Network finds a network by name.
func (d *Definition) Network(name string) *Network {
	return find(d.Networks, name, func(n *Network) string { return n.Name })
}

// ServiceIP finds a service IP by its label.
func (d *Definition) ServiceIP(name string) *ServiceIP {
	return findAt(d.index.serviceIPs, d.ServiceIPs, name, serviceIPName)
}

// VolumeGroup finds a volume group by name.
func (d *Definition) VolumeGroup(name string) *VolumeGroup {
	return findAt(d.index.volumeGroups, d.VolumeGroups, name, volumeGroupName)
}

// RawDisk finds a raw disk by name.
func (d *Definition) RawDisk(name string) *RawDisk {
	return find(d.RawDisks, name, func(r *RawDisk) string { return r.Name })
}

// NFSExport finds an NFS export by name.
func (d *Definition) NFSExport(name string) *NFSExport {
	return find(d.NFSExports, name, func(e *NFSExport) string { return e.Name })
}

// FileSystem finds a file system by name.
func (d *Definition) FileSystem(name string) *FileSystem {
	return findAt(d.index.fileSystems, d.FileSystems, name, fileSystemName)
}

// ApplicationController finds an application controller by name.
func (d *Definition) ApplicationController(name string) *ApplicationController {
	return findAt(d.index.controllers, d.ApplicationControllers, name, controllerName)
}

// ApplicationMonitor finds an application monitor by name.
func (d *Definition) ApplicationMonitor(name string) *ApplicationMonitor {
	return findAt(d.index.monitors, d.ApplicationMonitors, name, monitorName)
}

// Group finds a resource group by name.
func (d *Definition) Group(name string) *ResourceGroup {
	return findAt(d.index.groups, d.ResourceGroups, name, groupName)
}

// FallbackTimer finds a fallback timer by name.
func (d *Definition) FallbackTimer(name string) *FallbackTimer {
	return find(d.FallbackTimers, name, func(t *FallbackTimer) string { return t.Name })
}

// FenceDevice finds a fence device by name.
func (d *Definition) FenceDevice(name string) *FenceDevice {
	return find(d.FenceDevices, name, func(f *FenceDevice) string { return f.Name })
}

// FenceDevicesOf lists the devices that can switch the node off, in the order of the file.
func (d *Definition) FenceDevicesOf(node string) []*FenceDevice {
	return slices.DeleteFunc(d.fences(node, false), func(f *FenceDevice) bool { return !f.Switches() })
}

// StorageFencesOf lists the devices that can revoke the node's disk access, in the order of the file.
func (d *Definition) StorageFencesOf(node string) []*FenceDevice { return d.fences(node, true) }

func (d *Definition) fences(node string, storage bool) []*FenceDevice {
	var out []*FenceDevice
	for i := range d.FenceDevices {
		if f := &d.FenceDevices[i]; f.Storage == storage && slices.Contains(f.Nodes, node) {
			out = append(out, f)
		}
	}
	return out
}

// FenceLevelsOf lists the node's fence levels in the order in which they are tried. All devices of a level must report
// the node off.
func (d *Definition) FenceLevelsOf(node string) [][]*FenceDevice {
	var out [][]*FenceDevice
	devices := d.fences(node, false)
	for level := 1; level <= MaxFenceLevel; level++ {
		var together []*FenceDevice
		for _, f := range devices {
			if slices.Contains(f.Levels, level) {
				together = append(together, f)
			}
		}
		if together != nil {
			out = append(out, together)
		}
	}
	for _, f := range devices {
		if len(f.Levels) == 0 {
			out = append(out, []*FenceDevice{f})
		}
	}
	return out
}

// NetworksOf lists the networks on which the group's service IPs live, each once, in the order of its list.
func (d *Definition) NetworksOf(g *ResourceGroup) []string {
	var out []string
	add := func(n string) {
		if slices.Contains(out, n) {
			return
		}
		out = append(out, n)
	}
	if g.Network != "" {
		add(g.Network)
	}
	for _, name := range g.ServiceIPs {
		if s := d.ServiceIP(name); s != nil {
			add(s.Network)
		}
	}
	return out
}

func find[T any](list []T, name string, of func(*T) string) *T {
	for i := range list {
		if of(&list[i]) == name {
			return &list[i]
		}
	}
	return nil
}

// NodeBySystemID finds the node with this LVM system id. The id is the node's name, or a host name that starts with
// that name and a dot, as system_id_source = "uname" produces. It returns nil if no node's name matches.
func (d *Definition) NodeBySystemID(id string) *Node {
	if n := d.Node(id); n != nil {
		return n
	}
	if short, _, cut := strings.Cut(id, "."); cut {
		return d.Node(short)
	}
	return nil
}

// OnVolumeGroupsOnly reports whether the group has data, and all of it is on volume groups that one node opens at a time.
func (d *Definition) OnVolumeGroupsOnly(g *ResourceGroup) bool {
	shared := slices.ContainsFunc(g.VolumeGroups, func(name string) bool {
		v := d.VolumeGroup(name)
		return v == nil || v.Mode == VolumeGroupEnhanced
	})
	remote := slices.ContainsFunc(g.FileSystems, func(name string) bool {
		f := d.FileSystem(name)
		return f == nil || !strings.HasPrefix(f.Device, "/dev/")
	})
	return len(g.VolumeGroups) > 0 && !shared && !remote && len(g.RawDisks) == 0 && !g.Concurrent() && d.Replicated(g) == nil
}
