package linux

import (
	"log/slog"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// RawDiskOptions configure the executor of raw disks.
type RawDiskOptions struct {
	// Runner provides the directory in which the executor records the disks that it has handed out. If it is nil,
	// records are kept in memory.
	Runner *executor.Runner
	// Dir is where the devices are created, cluster.RawDiskDir by default.
	Dir string
	// StopTimeout is how long a disk's writers get to exit before they are killed. It defaults to DefaultUnmountTimeout
	// / 2.
	StopTimeout time.Duration
	Logger      *slog.Logger
}
