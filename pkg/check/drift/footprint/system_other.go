//go:build !linux

package footprint

import (
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

func mounts() ([]mtab.Mount, error)                         { return nil, errors.ErrUnsupported }
func measure(string) (d drift.Disk, number string, ok bool) { return d, "", false }
func identify(string) (string, error)                       { return "", errors.ErrUnsupported }
func bornAfter(string, time.Time) bool                      { return false }
func fileSystemSize(string) int64                           { return 0 }
func (*Look) madeAtBoot(string) bool                        { return false }
func began([]int) (oldest, newest time.Time)                { return oldest, newest }
func inRun(string) bool                                     { return false }

// Inspect returns nothing, because the system does not show it.
func (Proc) Inspect([]int) drift.Running { return drift.Running{} }

// SocketsOfInit returns nothing, because only systemd listens for its services.
func (Proc) SocketsOfInit() []uint32 { return nil }

// Receives reports true, because it is not known.
func (Proc) Receives(drift.Running) bool { return true }

// Unsaved reports false, because the parameters are those of Linux.
func (*Look) Unsaved(string) bool { return false }
