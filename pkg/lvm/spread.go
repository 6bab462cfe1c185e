package lvm

import (
	"maps"
	"slices"
)

// A Spread says on which disks the copies of an active volume group lie.
type Spread struct {
	Pools map[string]string `json:"pools"` // by disk; "" if it is in none
	// Copies has, by logical volume, each set of disks that holds the copies of some logical partition.
	Copies map[string][][]string `json:"copies"`
	Stale  []string              `json:"stale,omitempty"` // logical volumes with a copy that lacks writes
}

// DisksIn lists the disks of these mirror pools.
func (s Spread) DisksIn(pools []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Pools)), func(disk string) bool { return !slices.Contains(pools, s.Pools[disk]) })
}

// NotWholeOn lists the logical volumes that have a partition without a copy on these disks.
func (s Spread) NotWholeOn(disks []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Copies)), func(volume string) bool {
		return !slices.ContainsFunc(s.Copies[volume], func(holders []string) bool {
			return !slices.ContainsFunc(holders, func(disk string) bool { return slices.Contains(disks, disk) })
		})
	})
}
