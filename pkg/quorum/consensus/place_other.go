//go:build !linux

package consensus

import (
	"fmt"
	"syscall"
)

// placeOf returns the directory's location. On systems other than Linux, it includes neither the file system id nor the
// directory's creation time. The code has been compiled for AIX but never run there.
func placeOf(dir, machineID string) (Place, error) {
	var st syscall.Stat_t
	if err := syscall.Stat(dir, &st); err != nil {
		return Place{}, fmt.Errorf("look at the directory %s: %w", dir, err)
	}
	return Place{MachineID: machineID, Device: uint64(st.Dev), Inode: uint64(st.Ino)}, nil
}
