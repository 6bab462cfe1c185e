package consensus

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// SetAside renames the directory of a closed store, and returns where it is kept for diagnosis. It replaces a store
// that was set aside earlier, so that repeated faults cannot fill the disk. The server has then forgotten its votes,
// and must not take part under its old id again.
func SetAside(dir string) (keptAt string, err error) {
	keptAt = filepath.Clean(dir) + ".aside"
	if _, err = os.Lstat(dir); err == nil { // otherwise the earlier store is the only one left
		err = os.RemoveAll(keptAt)
	}
	if err == nil {
		err = os.Rename(dir, keptAt)
	}
	if err == nil {
		err = durable.SyncDir(filepath.Dir(keptAt))
	}
	if err != nil {
		return "", fmt.Errorf("set the log in %s aside: %w", dir, err)
	}
	return keptAt, nil
}
