package linux

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultLVMQuery is the timeout for an LVM query, which reads the labels of all disks that are not filtered out.
const DefaultLVMQuery = 30 * time.Second

// VolumeGroupOptions configure the executor of volume groups.
type VolumeGroupOptions struct {
	Runner *executor.Runner // required: runs lvm and dmsetup
	// Owner is called before taking over a volume group with another host's system ID. It returns nil to allow the
	// takeover, or an error with the reason. If Owner is not set, nothing is ever taken over.
	Owner func(ctx context.Context, r executor.Resource, systemID string) error
	// Self returns an error if the other nodes could not attribute the given local system ID to this node. If Self is
	// nil, any ID is accepted.
	Self func(systemID string) error
	// CommandDir, if set, is the only directory searched for lvm and dmsetup. By default the usual directories are
	// searched.
	CommandDir string
	// SysDir is the mount point of sysfs, /sys by default.
	SysDir       string
	QueryTimeout time.Duration // default DefaultLVMQuery
	Logger       *slog.Logger
}
