package linux

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// DefaultLVMQuery is how long a question to LVM may take: it reads the labels of all disks that it is not told to leave out.
const DefaultLVMQuery = 30 * time.Second

// VolumeGroupOptions configure the executor of volume groups.
type VolumeGroupOptions struct {
	Runner *executor.Runner // required: runs lvm and dmsetup
	// Owner is asked before a volume group is taken over whose system id is another host's. Nil: it may be taken. It answers with an
	// error that says why not. Without it nothing is ever taken over.
	Owner func(ctx context.Context, r executor.Resource, systemID string) error
	// Self says why a system id of this node's is one by which the others would not know whose it is. Nil: any will do.
	Self func(systemID string) error
	// CommandDir is the only directory in which lvm and dmsetup are looked for; empty: where systems have them.
	CommandDir string
	// SysDir is the mount point of sysfs, /sys by default.
	SysDir       string
	QueryTimeout time.Duration // default DefaultLVMQuery
	Logger       *slog.Logger
}
