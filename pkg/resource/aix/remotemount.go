package aix

import (
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A mount of another machine's directory is known only from the mount table. A look at its mount point would hang for
// as long as the server is away.

// remoteDirectory returns the directory that a file system mounts from an NFS server.
func remoteDirectory(f *cluster.FileSystem) (dir string, remote bool) {
	_, dir, found := strings.Cut(f.Device, ":/")
	return "/" + dir, found && strings.HasPrefix(f.Type, "nfs")
}

func isRemote(f *cluster.FileSystem) bool {
	_, remote := remoteDirectory(f)
	return remote
}

// placeOf returns the mount point with its links resolved.
func placeOf(f *cluster.FileSystem) string {
	if isRemote(f) {
		return filepath.Join(behind(filepath.Dir(f.MountPoint)), filepath.Base(f.MountPoint))
	}
	return behind(f.MountPoint)
}

// mountsRemote reports whether a line of the table has the file system's directory. The table may have another name for
// the server than the definition.
func (m *mounted) mountsRemote(f *cluster.FileSystem) bool {
	dir, remote := remoteDirectory(f)
	return remote && m.node != "" && filepath.Clean(m.device) == filepath.Clean(dir)
}
