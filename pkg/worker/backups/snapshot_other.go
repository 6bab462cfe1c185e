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

// mountsOf reads Linux's table, and only Linux nodes know how.
func mountsOf(string, []string) (own, virtual []string) { return nil, nil }
