package linux

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.ContentChecker = (*FileSystems)(nil)

// typeFamilies are the types that blkid certainly knows. The driver of ext4 also mounts its predecessors.
var typeFamilies = map[string]string{"ext2": "ext", "ext3": "ext", "ext4": "ext", "xfs": "xfs", "btrfs": "btrfs"}

// CheckContent refuses a device or image that has no file system or one of another type, and options that its driver
// does not take.
func (x *FileSystems) CheckContent(ctx context.Context, r executor.Resource) error {
	f := r.FileSystem
	d, err := x.deviceOf(ctx, r)
	anyType := f.Type == "" || f.Type == "auto"
	if err != nil || !d.Block && !d.Loop || strings.Contains(f.Options, "offset=") || !anyType && typeFamilies[f.Type] == "" {
		return nil // Validate reports a missing device
	}
	switch have, sure := x.probeType(ctx, r, d); {
	case !sure:
	case have == "":
		return fmt.Errorf("%w on %s, the device of file system %s; check it with: blkid -p %s", ondisk.ErrNoFileSystem, f.Device, f.Name, d.Path)
	case anyType && (have == "swap" || have == "crypto_LUKS" || strings.HasSuffix(have, "_member")):
		return fmt.Errorf("%s, the device of file system %s, contains %s and no file system", f.Device, f.Name, have)
	case !anyType && typeFamilies[have] != typeFamilies[f.Type]:
		return fmt.Errorf("%s, the device of file system %s, contains %s and not %s; correct DEVICE or TYPE", f.Device, f.Name, have, f.Type)
	case typeFamilies[have] != "":
		if err := mtab.CheckOptions(have, f.Options); err != nil {
			return fmt.Errorf("file system %s could not be mounted: %w; correct OPTIONS", f.Name, err)
		}
	}
	return nil
}

// probeType reads the content type from the device. The type is empty if blkid does not recognise it.
func (x *FileSystems) probeType(ctx context.Context, r executor.Resource, d device) (fsType string, sure bool) {
	tool, err := findTool("blkid")
	if err != nil {
		return "", false
	}
	out := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "blkid", Path: tool, Trusted: true, Unrecorded: true,
		Args: ondisk.BlkidArgs(d.Path), Timeout: 30 * time.Second})
	probe, err := ondisk.ParseBlkid(out.Output, out.Exit, out.Err)
	return probe.Type, err == nil
}

// Hides implements executor.Hider.
func (x *FileSystems) Hides(r executor.Resource) string {
	return executor.FileIn(r.FileSystem.MountPoint)
}

// Uncovers implements executor.Uncoverer.
func (x *FileSystems) Uncovers(r executor.Resource) string {
	mounts, err := mtab.Read("self")
	if point := pointOf(r.FileSystem, mounts); err == nil && mtab.On(point, mounts) != nil {
		return executor.FileBeneath(point)
	}
	return ""
}

// Uncovers implements executor.Uncoverer.
func (x *AllFileSystems) Uncovers(r executor.Resource) string {
	devices, _ := x.devices(r.All.VolumeGroup) // without an answer, nothing is found
	own, _, _ := mountsOf(devices)
	for _, m := range own {
		if file := executor.FileBeneath(m.Point); file != "" {
			return file
		}
	}
	return ""
}
