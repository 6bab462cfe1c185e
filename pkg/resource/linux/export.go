package linux

import (
	"log/slog"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// ExportOptions configure the executor of NFS exports.
type ExportOptions struct {
	Runner *executor.Runner // required: runs exportfs
	// ServerDir is the control directory of the kernel's NFS server, /proc/fs/nfsd by default.
	ServerDir string
	ProcDir   string // where to look for its daemons; /proc if empty
	Logger    *slog.Logger
}
