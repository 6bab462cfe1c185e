package linux

import (
	"log/slog"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultUnmountTimeout is the timeout for an unmount, including killing its users.
const DefaultUnmountTimeout = 10 * time.Second

// FileSystemOptions configure the executor of file systems.
type FileSystemOptions struct {
	Runner *executor.Runner // required: runs fsck, mount and umount
	// SysDir is the mount point of sysfs, /sys by default.
	SysDir string
	// CommandDir, if set, is the only directory searched for lvm, which grows logical volumes. By default the usual
	// directories are searched.
	CommandDir string
	// ServerDir is the control directory of the kernel's NFS server, /proc/fs/nfsd by default.
	ServerDir string
	Logger    *slog.Logger
}
