//go:build !linux

package backups

import (
	"github.com/holdfast-ha/holdfast/pkg/archive"
	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// frozen exists on Linux only: on AIX, savevg reads the mounted file systems.
type frozen struct {
	archive.Files
	dir  string
	from []executor.Frozen
}
