package linux

import (
	"log/slog"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// RawDiskOptions configure the executor of raw disks.
type RawDiskOptions struct {
	// Runner has the directory in which the executor records which disks it has given out; nil: in memory.
	Runner *executor.Runner
	// Dir is where the devices are made; empty: cluster.RawDiskDir.
	Dir string
	// StopTimeout is how long processes that write to a disk may take to end before they are killed; default DefaultUnmountTimeout / 2.
	StopTimeout time.Duration
	Logger      *slog.Logger
}
