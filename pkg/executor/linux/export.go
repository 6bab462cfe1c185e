package linux

import (
	"log/slog"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// ExportOptions configure the executor of NFS exports.
type ExportOptions struct {
	Runner *executor.Runner // required: runs exportfs
	// ServerDir is where the kernel's NFS server shows itself; empty: /proc/fs/nfsd.
	ServerDir string
	ProcDir   string // where its daemons are looked for; empty: /proc
	Logger    *slog.Logger
}
