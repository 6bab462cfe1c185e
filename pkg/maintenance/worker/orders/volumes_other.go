//go:build !linux

package orders

// VolumePrefix stands for a volume group in Backup.Shared. Only Linux uses that list.
func VolumePrefix(group string) string { return group }
