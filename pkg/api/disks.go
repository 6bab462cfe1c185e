package api

import "strings"

// A DiskQuery asks nodes which disks they see. It changes nothing.
type DiskQuery struct{}

// A Disk is a physical volume as one node sees it.
type Disk struct {
	Name string `json:"name"` // hdisk3, sdb: the name may differ on other nodes
	// ID is the same on every node and names the disk in PHYSICAL_VOLUMES: its PVID on AIX, a path below
	// /dev/disk/by-id on Linux. It is empty if the disk has none.
	ID     string `json:"id,omitempty"`
	Serial string `json:"serial,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"` // 0: not known
	// VolumeGroup is the one that the disk belongs to, and State whether that is active on the node.
	VolumeGroup string `json:"volume_group,omitempty"`
	State       string `json:"state,omitempty"`
	// Use describes any other contents of the disk. It is empty if none were detected.
	Use string `json:"use,omitempty"`
}

// IsPVID reports whether a name is a physical volume identifier of AIX: 16 hexadecimal digits.
func IsPVID(name string) bool { return len(name) == 16 && strings.Trim(name, "0123456789abcdef") == "" }
