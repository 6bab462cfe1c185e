package preflight

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A disk is what a node reads from a device.
type disk struct {
	UUID string `json:"uuid,omitempty"`
	// Blank says that nothing was ever written to its beginning.
	Blank bool `json:"blank,omitempty"`
	// Fresh says that its file system has no files.
	Fresh   bool `json:"fresh,omitempty"`
	Mounted bool `json:"mounted,omitempty"`
	// Unfinished says that a copy to it was interrupted or has failed.
	Unfinished bool `json:"unfinished,omitempty"`
	// Root is the owner of its top directory, if that could be read.
	Root *account `json:"root,omitempty"`
	// Changed is when its top directory last changed, in Unix seconds, or 0 if that is unknown.
	Changed int64 `json:"changed,omitempty"`
	// Type and Point are the configured type and mount point.
	Type  string `json:"type,omitempty"`
	Point string `json:"point,omitempty"`
	// Owner is the user who owns the mount point, unless that is root.
	Owner              string    `json:"owner,omitempty"`
	OwnedByApplication bool      `json:"owned_by_application,omitempty"`
	Local              localData `json:"local,omitzero"`
}

func (c *nodeCheck) fileSystem(ctx context.Context, r executor.Resource) {
	f, device := r.FileSystem, ""
	if isLocalDisk(f) {
		device = f.Device
	}
	if owner := c.otherOwner(f); owner != "" && device != "" {
		c.settled[keyOf(r)] = true
		c.Steps = append(c.Steps, api.PreflightStep{Node: c.Node, Blocks: true, Unsafe: true,
			Problem: fmt.Sprintf("%s is the device of %s under another name; use another DEVICE", device, owner), Command: listDisks()})
		return
	}
	mounted := c.mounts(ctx, device, f.MountPoint)
	found := disk{Mounted: mounted, Type: f.Type, Point: f.MountPoint}
	point := collect.FileAt(f.MountPoint)
	if !point.Exists && point.Error == "" {
		c.advise("the mount point "+f.MountPoint+" does not exist", "mkdir -p "+executor.ShellWord(f.MountPoint))
	}
	if point.Exists && !mounted && device != "" {
		found.Local = readLocalData(ctx, f.MountPoint)
	}
	if owner, err := users.System.ByID(ctx, users.User, point.UID); err == nil && point.Exists && point.UID != 0 {
		found.Owner, found.OwnedByApplication = owner.Name, c.Users[owner.Name].UID != ""
		c.addUser(ctx, owner.Name)
	}
	if readiness.BehindMirror(c.Definition, r) {
		c.hiddenByMirror(found)
	} else if device != "" && len(c.Definition.Group(c.Group).VolumeGroups) == 0 { // a logical volume appears only with its group
		c.device(ctx, r, found)
	}
}

// hiddenByMirror keeps an application from starting on a new, empty mirror while its data lies in the mount point.
func (c *nodeCheck) hiddenByMirror(found disk) {
	if found.Local.Files > 0 && !found.Local.OnlyDirectories && len(c.Definition.Group(c.Group).Applications) > 0 {
		c.block(fmt.Sprintf("the mirrored disk would hide the files in %s (%s). Set them aside. If they are the real data, add the group without its "+
			"application, format the disk, and copy them there: see docs/guides/recipes/mirrored-disk.md", found.Point, found.Local), setAside(found.Point))
	}
}

// isLocalDisk reports whether the file system is on a disk or an image, as opposed to a directory or a server.
func isLocalDisk(f *cluster.FileSystem) bool {
	bind := f.Type == "bind" || slices.Contains(strings.Split(f.Options, ","), "bind")
	named := filepath.IsAbs(f.Device) && !strings.HasPrefix(f.Device, "//") || strings.Contains(f.Device, "=") && !strings.Contains(f.Device, "/")
	return named && !bind
}

// otherOwner names what else in the cluster has the file system's device.
func (c *nodeCheck) otherOwner(f *cluster.FileSystem) string {
	d, number := c.Definition, collect.DeviceNumber(f.Device)
	same := func(device string) bool { return number != "" && collect.DeviceNumber(device) == number }
	for _, x := range d.Repositories {
		if same(x.Device) {
			return "repository " + x.Name
		}
	}
	for _, x := range d.RawDisks {
		if same(x.Device) {
			return "raw_disk " + x.Name
		}
	}
	for i := range d.FileSystems {
		x := &d.FileSystems[i]
		if group := executor.GroupOf(d, x.Name); group != "" && group != c.Group && isLocalDisk(x) && same(x.Device) {
			return "file_system " + x.Name
		}
	}
	return ""
}

// mounts adds the steps that take a device and its mount point away from the system. It reports whether the device is
// mounted.
func (c *nodeCheck) mounts(ctx context.Context, device, point string) (mounted bool) {
	now, atBoot := collect.UsesOf(ctx, device, point)
	number := collect.DeviceNumber(device)
	for _, m := range slices.Backward(now) {
		own := number != "" && (m.Point != point || collect.DeviceNumber(m.Source) == number)
		step := api.PreflightStep{Node: c.Node, Blocks: true, Unsafe: own, Command: "umount " + executor.ShellWord(m.Point),
			Problem: fmt.Sprintf("%s is mounted on %s; the cluster will mount the group's file system on one node", m.Source, m.Point)}
		if m.Point == "/" || cluster.NeededBySystem(m.Point) {
			step.Problem, step.Command = fmt.Sprintf("%s holds %s of the node itself; use another DEVICE", device, m.Point), listDisks()
			c.Steps = append(c.Steps, step)
			return true
		}
		c.Steps, mounted = append(c.Steps, step), mounted || own
	}
	for _, m := range atBoot {
		if runtime.GOOS == "aix" {
			c.block("the system mounts "+m.Point+" at boot, even while another node runs the group", "chfs -A no "+executor.ShellWord(m.Point))
			continue
		}
		c.block(fmt.Sprintf("line %d of /etc/fstab mounts %s on %s at boot, even while another node runs the group", m.Line, m.Source, m.Point),
			fmt.Sprintf("sed -i '%ds/^/#/' /etc/fstab; systemctl daemon-reload", m.Line))
	}
	return mounted
}

// device checks that the device is here and has a file system.
func (c *nodeCheck) device(ctx context.Context, r executor.Resource, found disk) {
	f := r.FileSystem
	_, err := os.Stat(f.Device)
	missing := filepath.IsAbs(f.Device) && os.IsNotExist(err)
	if vg := volumeGroupOf(f.Device); vg != "" {
		c.Steps = append(c.Steps, api.PreflightStep{Blocks: missing, Command: "VOLUME_GROUP=" + executor.ShellWord(vg),
			Problem: f.Device + " has the name of a logical volume. If it is one, the group must bring its volume group"})
	}
	if missing {
		c.settled[keyOf(r)] = true
		c.block("the device "+f.Device+" does not exist"+cluster.DidYouMean(filepath.Base(f.Device), siblingsOf(f.Device))+". Attach the disk, or find its name", listDisks())
		return
	}
	content, top, _ := ondisk.Read(f.Device) // a disk that cannot be read is neither blank nor fresh
	found.UUID, found.Blank, found.Fresh = collect.FileSystemOn(f.Device), content.Blank && runtime.GOOS == "linux", content.NoFiles
	if top != nil { // copyCommand takes all permissions from the directory, and restores them last
		found.Root, found.Unfinished, found.Changed = &account{UID: top.UID, GID: top.GID}, top.Permissions == 0, top.Changed
	}
	if x, ok := c.executors[r.Kind].(executor.ContentChecker); ok {
		// A member of a RAID may be blank at its beginning, and have its signature at the end.
		if err := x.CheckContent(ctx, r); err != nil && (!content.Blank || !errors.Is(err, ondisk.ErrNoFileSystem)) {
			found.Blank = false
			c.block(err.Error(), "")
		}
	}
	c.Disks[f.Device] = found
}

// siblingsOf lists the names in a path's directory.
func siblingsOf(path string) (names []string) {
	entries, _ := os.ReadDir(filepath.Dir(path)) // a directory that cannot be read offers no names
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// logicalVolume matches /dev/VG/LV and /dev/mapper/VG-LV, in which a hyphen of a name is doubled.
var logicalVolume = regexp.MustCompile(`^/dev/(?:mapper/((?:[^-/]|--)+)-[^-/][^/]*|([^/]+)/[^/]+)$`)

// volumeGroupOf is the volume group that a device's name points to, or "".
func volumeGroupOf(device string) string {
	m := logicalVolume.FindStringSubmatch(device)
	if m == nil || strings.Contains(device, "-part") || slices.Contains([]string{"mapper", "md", "disk", "drbd", "block", "shm"}, m[2]) {
		return ""
	}
	return strings.ReplaceAll(m[1], "--", "-") + m[2]
}
