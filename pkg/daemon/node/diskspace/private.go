package diskspace

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// CloseLogs keeps others than root out of the directories of the logs, which have the output of programs. That also
// covers the files that are there already. The log directory itself may be shared, and stays as it is. A directory that
// an administrator has given to a group stays open to that group.
func CloseLogs(n *config.Node, log *slog.Logger) {
	for _, name := range []string{"adm", "clverify", "log", "output"} {
		dir := filepath.Join(n.LogDir, name)
		info, err := os.Stat(dir)
		if err == nil {
			closed := fs.FileMode(0o007)
			if owner, ok := info.Sys().(*syscall.Stat_t); ok && owner.Gid == 0 { // AIX has users in the group system
				closed = 0o077
			}
			if info.Mode()&closed != 0 {
				err = os.Chmod(dir, info.Mode()&^closed)
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("other users may be able to read the logs", "error", err)
		}
	}
}
