package define

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A repository on AIX is given as in PowerHA: hdisk2, or a PVID. The name hdisk2 is local to this node, so the
// definition stores the PVID.

// diskPath converts hdisk2 or a PVID to a path, and returns anything else unchanged.
func diskPath(typed string) string {
	switch {
	case strings.Contains(typed, "/"):
	case host.DiskName(typed) != "":
		return "/dev/" + typed
	case host.PVID(typed) != "":
		return host.ByPVID + typed
	}
	return typed
}

// volumeName returns the name of a repository that was given by its path.
func volumeName(device string) string {
	if id := host.PVID(device); id != "" {
		return "pv" + id
	}
	return path.Base(device)
}

// isAIXDisk reports whether device names a disk, and this command runs on a node with AIX.
func isAIXDisk(s *session.Session, device string) bool {
	return (host.DiskName(device) != "" || host.PVID(device) != "") && onAIXNode(s)
}

// onAIXNode reports whether this command runs on a node with AIX.
func onAIXNode(s *session.Session) bool {
	if s.Client.OverNetwork() {
		return false
	}
	if node, err := config.LoadNode(config.NodeFile); err == nil && node.System == config.SystemAIX {
		host.Use(node.System, node.CommandDir)
	}
	return host.OnAIX()
}

// sharedName returns the path by which all nodes find the device. It refuses an AIX disk that cannot be a repository.
func sharedName(ctx context.Context, s *session.Session, device string) (string, error) {
	if !isAIXDisk(s, device) {
		return device, nil
	}
	disk, err := host.FindDisk(ctx, device)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", exit.Fail(exit.NotFound, "%w", err)
	case err != nil:
		return "", err
	case disk.VolumeGroup != "":
		return "", exit.Fail(exit.Failed, "%s cannot be a repository, because it belongs to volume group %s. Use a disk for which lspv shows None",
			disk.Name, disk.VolumeGroup)
	case disk.PVID == "":
		return "", exit.Fail(exit.Failed, "%s has no PVID, so the other nodes could not find it. If the disk is unused, run here, and then on each "+
			"other node with the disk's name there: chdev -l %[1]s -a pv=yes", disk.Name)
	}
	return host.ByPVID + disk.PVID, disk.Unreserved(ctx)
}
