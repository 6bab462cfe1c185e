package linux

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Extender = (*FileSystems)(nil)

// Extend grows the device, if it is a logical volume or an image file, and then the mounted file system. A disk or
// partition must be grown externally; Extend without a size then grows the file system to fill it.
//
// LVM lets only the host with the volume group's system ID change it, and that is the node that holds the group. So if
// another node were asked by mistake, LVM would refuse too.
func (x *FileSystems) Extend(ctx context.Context, r executor.Resource, g executor.Growth) (executor.Extension, error) {
	var e executor.Extension
	s, err := x.look(ctx, r)
	if err != nil {
		return e, err
	}
	f, d := r.FileSystem, s.held.Device
	if seen := s.toResult(); seen.Status != executor.Running {
		return e, fmt.Errorf("file system %s cannot be extended: %s", f.Name, seen.Detail)
	}
	if strayed := x.Strayed(ctx, r); len(strayed) > 0 { // the tools work by name
		return e, fmt.Errorf("file system %s cannot be extended: %s", f.Name, strayed[0])
	}
	m := s.here[0]
	grow, args, err := growTool(m, d) // before the device is touched
	if err != nil {
		return e, err
	}
	if e.Before, err = sizeOf(m.Point); err != nil {
		return e, err
	}
	e.After = e.Before
	if g.Bytes > 0 {
		if err := x.extendDevice(ctx, r, d, m, g); err != nil {
			return e, err
		}
	}
	o := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "extend", Path: grow, Args: args, Trusted: true})
	if after, err := sizeOf(m.Point); err == nil {
		e.After = after
	}
	if o.Err != nil {
		return e, fmt.Errorf("extend file system %s on its device, which is large enough: %w", f.Name, lastSaid(o))
	}
	return e, nil
}

// growTool finds the program that grows a mounted file system to the size of its device.
func growTool(m mtab.Mount, d device) (string, []string, error) {
	var name string
	var args []string
	switch {
	case d.Bind || !d.Block && !d.Loop:
		return "", nil, fmt.Errorf("%s on %s cannot be extended because it has no device of its own", m.Source, m.Point)
	case m.Type == "ext2" || m.Type == "ext3" || m.Type == "ext4":
		name, args = "resize2fs", []string{m.Source}
	case m.Type == "xfs":
		name, args = "xfs_growfs", []string{m.Point}
	case m.Type == "btrfs":
		name, args = "btrfs", []string{"filesystem", "resize", "max", m.Point}
	default:
		return "", nil, fmt.Errorf("a file system of type %s cannot be extended while it is mounted", m.Type)
	}
	path, err := findTool(name)
	return path, args, err
}

func sizeOf(point string) (int64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(point, &s); err != nil {
		return 0, fmt.Errorf("read the size of %s: %w", point, err)
	}
	return int64(s.Blocks) * s.Frsize, nil //nolint:gosec // no file system has that many
}

// extendDevice grows the device to the requested size.
func (x *FileSystems) extendDevice(ctx context.Context, r executor.Resource, d device, m mtab.Mount, g executor.Growth) error {
	volume, now, err := x.deviceSize(d)
	if err != nil {
		return err
	}
	wanted := g.Bytes
	if g.More {
		wanted += now
	}
	switch {
	case wanted < now:
		return fmt.Errorf("%s has %d MiB already, which is more than %d; Holdfast does not shrink file systems", d.Path, now>>20, wanted>>20)
	case wanted == now:
		return nil
	case volume == "":
		return extendImage(d.Path, m.Source, wanted)
	}
	tool, err := filepath.Join(x.commands, "lvm"), error(nil)
	if x.commands == "" {
		tool, err = findTool("lvm")
	}
	if err != nil {
		return err
	}
	o := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "lvextend", Path: tool, Trusted: true,
		Args: []string{"lvextend", "--size", strconv.FormatInt(wanted, 10) + "b", volume, "--config", noHints}, Env: []string{"LVM_SUPPRESS_FD_WARNINGS=1"}})
	if o.Err != nil {
		return fmt.Errorf("extend the logical volume %s: %w", volume, lastSaid(o))
	}
	return nil
}

// deviceSize returns the size in bytes of a device that can be grown from here. It also returns LVM's name for a
// logical volume; an image file has none.
func (x *FileSystems) deviceSize(d device) (volume string, bytes int64, err error) {
	if !d.Block {
		info, err := os.Stat(d.Path)
		if err != nil {
			return "", 0, err
		}
		return "", info.Size(), nil
	}
	dir := filepath.Join(x.sys, "dev", "block", fmt.Sprintf("%d:%d", unix.Major(d.Rdev), unix.Minor(d.Rdev)))
	if id, err := os.ReadFile(filepath.Join(dir, "dm", "uuid")); err != nil || !strings.HasPrefix(string(id), "LVM-") {
		return "", 0, fmt.Errorf("%s is not a logical volume. Extend the disk at its source, rescan it on this node, and then extend the file "+
			"system without SIZE", d.Path)
	}
	name, err := os.ReadFile(filepath.Join(dir, "dm", "name"))
	if err != nil {
		return "", 0, err
	}
	size, err := os.ReadFile(filepath.Join(dir, "size"))
	if err != nil {
		return "", 0, err
	}
	sectors, err := strconv.ParseInt(strings.TrimSpace(string(size)), 10, 64)
	if err != nil {
		return "", 0, fmt.Errorf("read the size of %s: %w", d.Path, err)
	}
	return "/dev/mapper/" + strings.TrimSpace(string(name)), sectors * 512, nil
}

// extendImage grows an image file, and notifies its loop device.
func extendImage(path, loop string, size int64) error {
	image, err := safepath.Open(path, os.O_WRONLY)
	if err == nil {
		defer image.Close()
		err = image.Truncate(size)
	}
	if err != nil {
		return fmt.Errorf("extend the image file: %w", err)
	}
	fd, err := unix.Open(loop, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err == nil {
		defer unix.Close(fd)
		err = unix.IoctlSetInt(fd, unix.LOOP_SET_CAPACITY, 0)
	}
	if err != nil {
		return fmt.Errorf("make %s use the new size of its image %s: %w", loop, path, err)
	}
	return nil
}
