package backups

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/archive"
	rules "github.com/holdfast-ha/holdfast/pkg/backup"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// yieldToOthers gives this process, and all that it starts, the lowest share of the processor and of the disks.
func yieldToOthers() {
	_ = unix.Setpriority(unix.PRIO_PGRP, 0, 19) // the runner has given the process a group of its own; a process alone would be one thread
	const idle, group = 3 << 13, 2              // IOPRIO_CLASS_IDLE, IOPRIO_WHO_PGRP
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, group, 0, idle)
}

// transient is what does not survive a boot, or need not.
var transient = []string{"/tmp/*", "/var/tmp/*", "/run/*", "/proc/*", "/sys/*", "/dev/*"}

// A mount is a line of /proc/self/mountinfo.
type mount struct{ point, root, kind, device string }

// localMounts lists where the node's own disks are mounted, and the file systems without a disk, such as /proc. shared has mount points and devices of the
// cluster's groups: these go from node to node.
func localMounts(shared []string) (own, virtual []string, err error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, nil, err
	}
	own, virtual = mountsOf(string(table), shared)
	virtual = slices.DeleteFunc(virtual, func(point string) bool { return covered(string(table), point) })
	return slices.DeleteFunc(own, func(point string) bool { // containers have single files mounted
		info, err := os.Stat(point)
		return err == nil && !info.IsDir()
	}), virtual, nil
}

// covered reports whether a mount further up hides what the table has at this point.
func covered(table, point string) bool {
	var stat unix.Stat_t
	if err := unix.Stat(point, &stat); err != nil {
		return errors.Is(err, unix.ENOENT)
	}
	device := fmt.Sprintf("%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev))
	for line := range strings.Lines(table) {
		if f := strings.Fields(line); len(f) > 4 && f[2] == device && plain.Replace(f[4]) == point {
			return false
		}
	}
	return true
}

// noFiles are kinds of file systems that show the kernel's state. autofs is not among them: it leads to real files.
var noFiles = strings.Fields("proc sysfs cgroup cgroup2 debugfs tracefs securityfs selinuxfs pstore bpf configfs fusectl hugetlbfs mqueue devpts efivarfs binfmt_misc rpc_pipefs nsfs")

// plain reads the escapes of the kernel's tables of mounts.
var plain = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func mountsOf(table string, shared []string) (own, virtual []string) {
	var mounts []mount
	for line := range strings.Lines(table) {
		before, after, _ := strings.Cut(line, " - ")
		f, g := strings.Fields(before), strings.Fields(after)
		if len(f) < 5 || len(g) < 2 {
			continue
		}
		m := mount{point: plain.Replace(f[4]), root: plain.Replace(f[3]), kind: g[0], device: g[1]}
		mounts = slices.DeleteFunc(mounts, func(o mount) bool { return o.point == m.point }) // it hides the one before
		virtual = slices.DeleteFunc(virtual, func(point string) bool { return point == m.point })
		belongs := func(s string) bool {
			return s == m.device || s == m.point || strings.HasSuffix(s, "-") && strings.HasPrefix(m.device, s)
		}
		switch {
		case slices.Contains(noFiles, m.kind):
			virtual = append(virtual, m.point)
		case slices.Contains([]string{"iso9660", "squashfs", "udf", "fuse"}, m.kind) || slices.ContainsFunc(shared, belongs):
		case strings.HasPrefix(m.device, "/dev/") || m.kind == "zfs":
			mounts = append(mounts, m)
		}
	}
	own = []string{"/"}
	for i, m := range mounts {
		if m.point != "/" && !slices.ContainsFunc(mounts, func(o mount) bool { return o.shows(m) }) &&
			!slices.ContainsFunc(mounts[:i], func(o mount) bool { return o.device == m.device && o.root == m.root }) {
			own = append(own, m.point)
		}
	}
	return own, virtual
}

// shows reports whether all files of another mount are seen in this one, too. Subvolumes of btrfs are file systems of their own.
func (m mount) shows(o mount) bool {
	return m.device == o.device && m.kind != "btrfs" && m.root != o.root && (m.root == "/" || strings.HasPrefix(o.root, m.root+"/"))
}

// subvolumeInode is the number of each subvolume's top directory.
const subvolumeInode = 256

// withSubvolumes adds the subvolumes of btrfs that lie in these mounts and are not mounted themselves. tar takes them
// for other file systems. Those that cannot be written are snapshots, of which there may be hundreds: they stay out,
// and tar names them, as it does all that this search misses.
func withSubvolumes(points []string, f archive.Files) []string {
	out := slices.Clone(points)
	for _, point := range points {
		var kind unix.Statfs_t
		if unix.Statfs(point, &kind) != nil || uint32(kind.Type) != unix.BTRFS_SUPER_MAGIC { //nolint:gosec // its width differs
			continue
		}
		mounted := mountPoints()
		_ = filepath.WalkDir(point, func(dir string, entry fs.DirEntry, err error) error {
			var stat unix.Stat_t
			switch {
			case err != nil || !entry.IsDir() || dir == point:
			case mounted[dir] || slices.Contains(f.Without, dir) || rules.Excludes(f.Exclude, dir):
				return fs.SkipDir
			case unix.Lstat(dir, &stat) != nil || stat.Ino != subvolumeInode:
			case errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS):
				return fs.SkipDir
			default:
				out = append(out, dir)
			}
			return nil
		})
	}
	return out
}

// mountTable is the kernel's. Tests replace it.
var mountTable = "/proc/self/mounts"

func mountPoints() map[string]bool {
	points := map[string]bool{}
	table, _ := os.ReadFile(mountTable) // localMounts has just read the same
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > 1 {
			points[plain.Replace(f[1])] = true
		}
	}
	return points
}

// steadyMounts lists the mounts whose absence would be a fault, and all mount points. What an automounter, a user or
// the cluster mounts comes and goes.
func steadyMounts(shared []string) (steady []string, all map[string]bool) {
	table, _ := os.ReadFile(mountTable) // localMounts has just read the same
	all = map[string]bool{}
	var automatic []string
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if len(f) < 3 {
			continue
		}
		device, point, kind := f[0], plain.Replace(f[1]), f[2]
		all[point] = true
		if kind == "autofs" {
			automatic = append(automatic, point)
		}
		passing := slices.Contains(noFiles, kind) || strings.HasPrefix(kind, "fuse") ||
			slices.Contains([]string{"iso9660", "squashfs", "udf", "overlay"}, kind) ||
			slices.ContainsFunc(automatic, func(outer string) bool { return cluster.Below(point, outer) }) ||
			slices.ContainsFunc(shared, func(s string) bool {
				return s == device || s == point || strings.HasSuffix(s, "-") && strings.HasPrefix(device, s)
			})
		if !passing {
			steady = append(steady, point)
		}
	}
	return steady, all
}
