package collect

import (
	"os"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/internal/ondisk"
)

// DeviceNumber identifies a device on this node without reading it. It returns "" if the name is not a device.
func DeviceNumber(name string) string {
	info, err := os.Stat(ondisk.DevicePath(name))
	if err != nil {
		return ""
	}
	return numberOf(info)
}

// FileSystemOn reads the UUID of the file system on a device; empty if it cannot be read.
func FileSystemOn(name string) string { return deviceAt(name).UUID }

// FileSystemMountedAt reads the UUID from the device that is mounted at a directory, whatever its name leads to now.
func FileSystemMountedAt(point string) string {
	table, _ := mounts() // without a table nothing is known
	for _, m := range slices.Backward(table) {
		if m.Point == point {
			return deviceAt(m.Source).UUID
		}
	}
	return ""
}
