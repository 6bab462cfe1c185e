package cluster

import (
	"slices"
	"time"
)

// CheckSameData is the verification's check that all nodes have the same data under one name.
const CheckSameData = "V0402"

// DataKey names the data of a file system. An administrator who changes its device names other data, but a new name does not.
func (f *FileSystem) DataKey() string { return "file_system/" + f.Device }

// DataOf lists the keys of the volume groups and file systems that must be the same wherever the group starts.
func (d *Definition) DataOf(g *ResourceGroup) (keys []string) {
	if g.Concurrent() {
		return nil
	}
	for _, name := range g.VolumeGroups {
		keys = append(keys, VolumeGroupKey(name))
	}
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil && f.exclusive() {
			keys = append(keys, f.DataKey())
		}
	}
	return keys
}

// MayDiffer reports whether a waiver says that the group's nodes each have their own data for the object, such as
// "file_system cache". A waiver for one node counts for all, because the others then differ from that one.
func (d *Definition) MayDiffer(g *ResourceGroup, object string, now time.Time) bool {
	return slices.ContainsFunc(g.Nodes, func(node string) bool { return d.Waived(CheckSameData, node, object, now) })
}
