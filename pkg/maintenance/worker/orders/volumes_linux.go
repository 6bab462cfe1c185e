package orders

import "strings"

// VolumePrefix returns the common prefix of the devices of a volume group's logical volumes, for use in Backup.Shared.
func VolumePrefix(group string) string {
	return "/dev/mapper/" + strings.ReplaceAll(group, "-", "--") + "-"
}
