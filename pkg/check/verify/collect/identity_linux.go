package collect

import (
	"os"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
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
