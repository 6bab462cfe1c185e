package mtab

import "slices"

var (
	localTypes = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "overlay", "tmpfs", "rootfs", "squashfs", "erofs"}
	// systemPoints are where installers split a system into file systems.
	systemPoints = []string{"/", "/etc", "/opt", "/run", "/tmp", "/usr", "/usr/local", "/var", "/var/lib", "/var/log"}
)

// Local reports whether the mount holds ordinary files, and needs no server to answer.
func (m Mount) Local() bool { return slices.Contains(localTypes, m.Type) }

// OfSystem reports whether the mount is a part of the installed system, as opposed to data that may come and go.
func (m Mount) OfSystem() bool { return m.Local() && slices.Contains(systemPoints, m.Point) }
