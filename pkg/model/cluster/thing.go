package cluster

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// A Thing is one resource of a group as a unit of acquisition and release. A change of the definition can add it to a
// running group or remove it.
type Thing struct {
	// Key is its identity. A different address, device or agent parameter makes it a different thing, even under the
	// same name.
	Key string
	// Name is for display: "file_system data".
	Name string
	// Holds names the resource that only one node may have at a time, in whichever group: "device /dev/datavg/lv1",
	// "address 10.1.1.10", "volume group datavg", "application db". It is empty if several nodes may have the thing at
	// once.
	Holds string
}

// Things lists the group's resources by class. Undefined names are skipped.
func (d *Definition) Things(g *ResourceGroup) []Thing {
	var out []Thing
	for _, name := range g.MirroredDisks {
		if m := d.MirroredDisk(name); m != nil {
			out = append(out, Thing{Key: m.Key(), Name: "mirrored_disk " + m.Name, Holds: "mirrored disk " + m.Disk})
		}
	}
	for _, name := range g.VolumeGroups {
		if v := d.VolumeGroup(name); v != nil {
			out = append(out, Thing{Key: VolumeGroupKey(v.Name), Name: "volume_group " + v.Name, Holds: "volume group " + v.Name})
		}
	}
	for _, name := range g.ServiceIPs {
		if s := d.ServiceIP(name); s != nil {
			out = append(out, Thing{Key: ServiceIPKey(s.Name, s.Address), Name: "service_ip " + s.Name, Holds: "address " + canonical(s.Address)})
		}
	}
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil {
			t := Thing{Key: FileSystemKey(f), Name: "file_system " + f.Name}
			if f.exclusive() {
				t.Holds = "device " + f.Device
			}
			out = append(out, t)
		}
	}
	if g.AllFileSystems { // while they are mounted, the volume group is exclusive whatever its own settings
		for _, name := range g.VolumeGroups {
			out = append(out, Thing{Key: FileSystemsOfKey(name), Name: FileSystemsOf + " " + name, Holds: "volume group " + name})
		}
	}
	for _, name := range g.RawDisks {
		if r := d.RawDisk(name); r != nil {
			out = append(out, Thing{Key: RawDiskKey(r), Name: "raw_disk " + r.Name, Holds: "device " + r.Device})
		}
	}
	for _, name := range g.NFSExports {
		if e := d.NFSExport(name); e != nil {
			out = append(out, Thing{Key: NFSExportKey(e), Name: "nfs_export " + e.Name})
		}
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil {
			out = append(out, Thing{Key: ApplicationKey(a), Name: "application " + a.Name, Holds: "application " + a.Name})
		}
	}
	return out
}

// Key constructors, for callers that know a resource but not through its group.

// VolumeGroupKey is the key of a volume group.
func VolumeGroupKey(name string) string { return "volume_group/" + name }

// ServiceIPKey is the key of a service IP.
func ServiceIPKey(label, address string) string { return "service_ip/" + label + "/" + address }

// FileSystemKey is the key of a file system.
func FileSystemKey(f *FileSystem) string {
	return "file_system/" + f.Name + "/" + f.Device + "/" + f.MountPoint
}

// FileSystemsOfKey is the key of all file systems of a volume group.
func FileSystemsOfKey(volumeGroup string) string { return FileSystemsOf + "/" + volumeGroup }

// RawDiskKey is the key of a raw disk.
func RawDiskKey(r *RawDisk) string { return "raw_disk/" + r.Name + "/" + r.Device }

// NFSExportKey is the key of an export.
func NFSExportKey(e *NFSExport) string {
	return "nfs_export/" + e.Name + "/" + e.Directory + "/" + e.Options + "/" + strings.Join(e.Clients, ",")
}

// ApplicationKey returns the key of an application. An agent's parameters identify the resource, so a different value
// gives a different key. They are hashed because values may be secrets, and keys are shown and stored where definitions
// are masked.
func ApplicationKey(a *ApplicationController) string {
	if a.Agent == "" {
		return "application/" + a.Name
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", a.Params)) // maps are printed in the order of their keys
	if a.Promotable {
		return fmt.Sprintf("application/%s/%s/%x/promotable", a.Name, a.Agent, sum[:12])
	}
	return fmt.Sprintf("application/%s/%s/%x", a.Name, a.Agent, sum[:12])
}

// exclusive reports whether only one node at a time may mount the device.
func (f *FileSystem) exclusive() bool {
	return f.Device != "" && f.Type != "bind" && f.Type != "tmpfs" && !slices.Contains(sharedTypes, f.Type) &&
		!slices.Contains(strings.Split(f.Options, ","), "bind")
}

func canonical(address string) string {
	if a, err := netip.ParseAddr(address); err == nil {
		return a.Unmap().String()
	}
	return address
}
