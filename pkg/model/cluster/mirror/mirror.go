// Package mirror describes a disk that DRBD mirrors between the two nodes of a group.
package mirror

import (
	"cmp"
)

// DeviceDir holds a link to each mirrored disk's device, under the disk's name.
const DeviceDir = "/dev/holdfast"

// DefaultPort is the TCP port of a mirrored disk that names none.
const DefaultPort = 7788

// A Disk is a block device with one copy on each of its group's two nodes.
type Disk struct {
	Name string `json:"name"`
	// Disk is the local device that stores the copy. It has the same path on both nodes.
	Disk string `json:"disk"`
	// Network carries the writes, between the nodes' own addresses. It may be left out if the cluster has only one.
	Network string `json:"network,omitempty"`
	// Port is the TCP port on both nodes; 0 means DefaultPort. No two mirrored disks share one.
	Port int `json:"port,omitempty"`
}

// Device returns the path under which the group's holder uses the disk.
func (m *Disk) Device() string { return DeviceDir + "/" + m.Name }

// ListensOn returns the disk's TCP port.
func (m *Disk) ListensOn() int {
	return cmp.Or(m.Port, DefaultPort)
}

// Key identifies the data. Another name or device means other data, of which the log knows no current copy.
func (m *Disk) Key() string { return "mirrored_disk/" + m.Name + "/" + m.Disk }
