package orders

import "strings"

// VolumePrefix is how the devices of a volume group's logical volumes begin. It goes into Backup.Shared.
func VolumePrefix(group string) string {
	return "/dev/mapper/" + strings.ReplaceAll(group, "-", "--") + "-"
}
