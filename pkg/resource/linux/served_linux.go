package linux

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var (
	_ executor.Identifier = (*FileSystems)(nil)
	_ executor.Identifier = (*VolumeGroups)(nil)
)

// Identify returns the UUID of a mounted ext, XFS or Btrfs file system.
func (x *FileSystems) Identify(ctx context.Context, r executor.Resource) string {
	s, err := x.look(ctx, r)
	if err != nil || len(s.here) == 0 || s.held.Disk.Number == 0 {
		return ""
	}
	uuid, _ := readUUID(ctx, s.held.Disk.Path(s.here[0].Source, s.held.Device.Path))
	return uuid
}

// sameData reads the device that a start is about to check and mount.
func sameData(ctx context.Context, r executor.Resource, d device) error {
	if !d.Block && !d.Loop || strings.Contains(r.FileSystem.Options, "offset=") {
		return nil
	}
	return executor.SameData(ctx, r.FileSystem.Device, func() (string, error) { return readUUID(ctx, d.Path) })
}

// readUUID returns "" for a disk or image without a known file system. It leaves a read that hangs behind.
func readUUID(ctx context.Context, path string) (string, error) {
	var content ondisk.Content
	done := make(chan error, 1)
	go func() {
		var err error
		content, err = ondisk.Peek(path)
		done <- err
	}()
	select {
	case err := <-done:
		return content.UUID, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// Identify returns the UUID of an active volume group as the kernel has it, which is without dashes.
func (x *VolumeGroups) Identify(_ context.Context, r executor.Resource) string {
	devices, _ := x.devices(r.VolumeGroup.Name)
	if len(devices) == 0 {
		return ""
	}
	return devices[0].group
}

// sameData compares the volume group that a start is about to take over.
func (v *vgReport) sameData(ctx context.Context) error {
	return executor.SameData(ctx, "volume group "+v.Name, func() (string, error) { return strings.ReplaceAll(v.UUID, "-", ""), nil })
}
