package archive

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// mountArgs adds retry=0, without which mount keeps trying for two minutes if the server refuses the connection
// (nfs(5)).
func mountArgs(source, point string) []string {
	return []string{"-t", "nfs", "-o", exportOptions + ",retry=0", source, point}
}

// holdExport removes the mount from the mount table and keeps it alive through an open directory (umount(2),
// MNT_DETACH). The mount therefore goes away however this process exits, and a failover's df or fuser cannot hang on
// it.
func holdExport(url, point string) (place, error) {
	dir, err := os.Open(point)
	if err := errors.Join(err, removeMount(point)); err != nil {
		dir.Close()
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	return export{directory: directory(fmt.Sprint("/proc/self/fd/", dir.Fd())), url: url, hidden: true, release: dir.Close}, nil
}

func removeMount(point string) error {
	return errors.Join(unix.Unmount(point, unix.MNT_DETACH), os.Remove(point))
}
