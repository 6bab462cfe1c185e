// Package lvm has the terms of AIX's volume manager: what a node knows of its volume groups, and the changes that an
// administrator may ask for. They belong to the nodes, and not to the cluster's definition. The package is pure.
package lvm

// A VolumeGroup is what one node knows of it. Mirror pools are known only where it is active, and sizes
// also where it was last changed.
type VolumeGroup struct {
	Name   string   `json:"name"`
	Disks  []string `json:"disks,omitempty"` // PVIDs
	Active bool     `json:"active,omitempty"`
	// Stamp is that of the last change which the node has learned of. A later one sorts after it.
	Stamp              string          `json:"stamp,omitempty"`
	PartitionMegabytes int             `json:"partition_megabytes,omitempty"`
	Volumes            []LogicalVolume `json:"volumes,omitempty"`
	Pools              []MirrorPool    `json:"pools,omitempty"`
}

// A LogicalVolume may have a file system.
type LogicalVolume struct {
	Name       string `json:"name"`
	Type       string `json:"type,omitempty"`
	MountPoint string `json:"mount_point,omitempty"`
	Partitions int    `json:"partitions,omitempty"`
	Copies     int    `json:"copies,omitempty"`
	Open       bool   `json:"open,omitempty"`
}

// A MirrorPool is a set of disks that holds one copy of the logical volumes.
type MirrorPool struct {
	Name  string   `json:"name"`
	Disks []string `json:"disks"` // PVIDs
}
