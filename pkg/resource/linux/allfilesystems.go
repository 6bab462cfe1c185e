package linux

import (
	"log/slog"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// AllFileSystemsOptions configure the executor of all file systems of a volume group.
type AllFileSystemsOptions struct {
	Runner *executor.Runner // required: runs fsck, mount and umount
	// Table is the system's file system table, /etc/fstab by default.
	Table string
	// SysDir is the mount point of sysfs, /sys by default.
	SysDir string
	Logger *slog.Logger
}
