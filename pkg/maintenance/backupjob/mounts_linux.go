package backupjob

import (
	"errors"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// noFiles lists the file system types that expose the kernel's state. autofs is not included, because it leads to real
// files.
var noFiles = strings.Fields("proc sysfs cgroup cgroup2 debugfs tracefs securityfs selinuxfs pstore bpf configfs fusectl hugetlbfs mqueue devpts efivarfs binfmt_misc rpc_pipefs nsfs")

// localMounts lists where the node's own disks are mounted, and the file systems without a disk, such as /proc.
// shared has the mount points and devices of the cluster's groups, which move between nodes.
func localMounts(shared []string) (own, virtual []string, err error) {
	table, err := mtab.Read("self")
	if err != nil {
		return nil, nil, err
	}
	own, virtual = classify(table, shared)
	virtual = slices.DeleteFunc(virtual, func(point string) bool { return covered(table, point) })
	return slices.DeleteFunc(own, func(point string) bool { // containers mount single files
		info, err := os.Stat(point)
		return err == nil && !info.IsDir()
	}), virtual, nil
}

// covered reports whether a mount further up hides the table's mount at this point.
func covered(table []mtab.Mount, point string) bool {
	var stat unix.Stat_t
	if err := unix.Stat(point, &stat); err != nil {
		return errors.Is(err, unix.ENOENT)
	}
	return !slices.ContainsFunc(table, func(m mtab.Mount) bool {
		return m.Point == point && m.Major == unix.Major(stat.Dev) && m.Minor == unix.Minor(stat.Dev)
	})
}

// classify splits a mount table into the machine's own disks, each listed once, and the file systems that expose the
// kernel's state.
func classify(table []mtab.Mount, shared []string) (own, virtual []string) {
	var disks []mtab.Mount
	for _, m := range table {
		disks = slices.DeleteFunc(disks, func(o mtab.Mount) bool { return o.Point == m.Point }) // it hides the earlier mount
		virtual = slices.DeleteFunc(virtual, func(point string) bool { return point == m.Point })
		switch {
		case slices.Contains(noFiles, m.Type):
			virtual = append(virtual, m.Point)
		case slices.Contains([]string{"iso9660", "squashfs", "udf", "fuse"}, m.Type) || isShared(m, shared):
		case strings.HasPrefix(m.Source, "/dev/") || m.Type == "zfs":
			disks = append(disks, m)
		}
	}
	own = []string{"/"}
	for i, m := range disks {
		if m.Point != "/" && !slices.ContainsFunc(disks, func(o mtab.Mount) bool { return contains(o, m) }) &&
			!slices.ContainsFunc(disks[:i], func(o mtab.Mount) bool { return o.Source == m.Source && o.Root == m.Root }) {
			own = append(own, m.Point)
		}
	}
	return own, virtual
}

func isShared(m mtab.Mount, shared []string) bool {
	return slices.ContainsFunc(shared, func(s string) bool {
		return s == m.Source || s == m.Point || strings.HasSuffix(s, "-") && strings.HasPrefix(m.Source, s)
	})
}

// contains reports whether all files of inner are also visible in outer. Subvolumes of btrfs are separate file systems.
func contains(outer, inner mtab.Mount) bool {
	return outer.Source == inner.Source && outer.Type != "btrfs" && outer.Root != inner.Root &&
		mtab.Below(inner.Root, outer.Root)
}

// mountTable returns the kernel's mount table. Tests replace it.
var mountTable = func() []mtab.Mount {
	table, _ := mtab.Read("self") // localMounts has just reported any error
	return table
}

func mountPoints() map[string]bool {
	points := map[string]bool{}
	for _, m := range mountTable() {
		points[m.Point] = true
	}
	return points
}

// steadyMounts lists the mounts whose absence would be a fault, and all mount points. Mounts made by an automounter, a
// user or the cluster come and go.
func steadyMounts(shared []string) (steady []string, all map[string]bool) {
	all = map[string]bool{}
	var automatic []string
	for _, m := range mountTable() {
		all[m.Point] = true
		if m.Type == "autofs" {
			automatic = append(automatic, m.Point)
		}
		temporary := slices.Contains(noFiles, m.Type) || strings.HasPrefix(m.Type, "fuse") || isShared(m, shared) ||
			slices.Contains([]string{"iso9660", "squashfs", "udf", "overlay"}, m.Type) ||
			slices.ContainsFunc(automatic, func(outer string) bool { return mtab.Below(m.Point, outer) })
		if !temporary {
			steady = append(steady, m.Point)
		}
	}
	return steady, all
}

// disksOf lists where another machine has its own disks mounted, given its mountinfo. The result is empty if that
// cannot be parsed.
func disksOf(mountinfo string) []string {
	table, err := mtab.Parse(mountinfo)
	if err != nil {
		return nil
	}
	own, _ := classify(table, nil)
	return own
}
