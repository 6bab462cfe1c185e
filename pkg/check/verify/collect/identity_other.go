//go:build !linux

package collect

// On AIX a file system is named by its logical volume, which is the same on all nodes, so nothing is compared.

// DeviceNumber is unknown on this system.
func DeviceNumber(string) string { return "" }

// FileSystemOn is unknown on this system.
func FileSystemOn(string) string { return "" }
