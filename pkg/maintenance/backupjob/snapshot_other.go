//go:build !linux

package backupjob

import (
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// frozen exists on Linux only: on AIX, savevg reads the mounted file systems.
type frozen struct {
	archive.Files
	dir  string
	from []executor.Frozen
}
