//go:build !linux && !aix

package diskspace

import (
	"errors"
	"fmt"
)

// roomOf queries a directory's file system.
func roomOf(string) (Room, error) {
	return Room{}, fmt.Errorf("the room on a disk: %w", errors.ErrUnsupported)
}
