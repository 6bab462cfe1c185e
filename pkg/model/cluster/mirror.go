package cluster

import (
	"cmp"
)

// This file describes a disk that DRBD mirrors between the two nodes of a group.

// MirrorDeviceDir holds a link to each mirrored disk's device, under the disk's name.
const MirrorDeviceDir = "/dev/holdfast"

// DefaultMirrorPort is the TCP port of a mirrored disk that names none.
const DefaultMirrorPort = 7788

// A MirroredDisk is a block device with one copy on each of its group's two nodes.
type MirroredDisk struct {
	Name string `json:"name"`
	// MirroredDisk is the local device that stores the copy. It has the same path on both nodes.
	Disk string `json:"disk"`
	// Network carries the writes, between the nodes' own addresses. It may be left out if the cluster has only one.
	Network string `json:"network,omitempty"`
	// Port is the TCP port on both nodes; 0 means DefaultPort. No two mirrored disks share one.
	Port int `json:"port,omitempty"`
}

// Device returns the path under which the group's holder uses the disk.
func (m *MirroredDisk) Device() string { return MirrorDeviceDir + "/" + m.Name }

// ListensOn returns the disk's TCP port.
func (m *MirroredDisk) ListensOn() int {
	return cmp.Or(m.Port, DefaultMirrorPort)
}

// Key identifies the data. Another name or device means other data, of which the log knows no current copy.
func (m *MirroredDisk) Key() string { return "mirrored_disk/" + m.Name + "/" + m.Disk }
