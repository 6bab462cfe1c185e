package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// exportPoints holds the mount points of NFS stores. It is not below /tmp or the daemon's own directories, because
// cleaning those would reach into a share. Tests override it and mountProgram.
var exportPoints, mountProgram = "/var/run/holdfast-stores", "mount"

// exportOptions exist on Linux and AIX (nfs(5); IBM, "mount Command"). With soft, a dead server causes an error instead
// of a hung process. That may lose a write, but no image is valid until it has been read back.
const exportOptions = "soft,timeo=150,retrans=2,nosuid,nodev"

// An export is a place on an NFS server. It is mounted only while it is in use.
type export struct {
	directory
	url     string
	hidden  bool // only this process sees the directory
	release func() error
}

func (e export) String() string { return e.url }
func (e export) close() error   { return e.release() }

func (e export) path(name string) string {
	if e.hidden {
		return ""
	}
	return e.directory.path(name)
}

// mountExport mounts nfs://HOST/PATH.
func mountExport(ctx context.Context, url string) (place, error) {
	if err := backup.CheckURL(url); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(exportPoints, 0o700); err != nil {
		return nil, err
	}
	unmountAbandoned()
	point, err := os.MkdirTemp(exportPoints, fmt.Sprint(os.Getpid(), "-*"))
	if err != nil {
		return nil, err
	}
	server, path, _ := strings.Cut(strings.TrimPrefix(url, "nfs://"), "/")
	mount := Command{Path: mountProgram, Args: mountArgs(server+":/"+path, point)}
	if _, err := mount.Stream(ctx, io.Discard); err != nil {
		_ = os.Remove(point)
		return nil, fmt.Errorf("%s cannot be mounted: %w. This node needs an NFS client, "+
			"and %s must export /%s to it, with write access for root", url, err, server, path)
	}
	return holdExport(url, point)
}

// unmountAbandoned removes the mounts of processes that were killed.
func unmountAbandoned() {
	dir, err := os.Open(exportPoints)
	if err != nil {
		return
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0) // names only: a stat of a mount point would contact its server
	for _, name := range names {
		number, _, _ := strings.Cut(name, "-")
		if pid, err := strconv.Atoi(number); err == nil && pid > 0 && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			_ = removeMount(filepath.Join(exportPoints, name)) // the next process tries again
		}
	}
}
