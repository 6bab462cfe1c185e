package linux

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/diskprobe"
)

// The executors only say which devices a resource has; package diskprobe tests them.

var (
	_ executor.DiskTester = (*FileSystems)(nil)
	_ executor.DiskTester = (*AllFileSystems)(nil)
	_ executor.DiskTester = (*VolumeGroups)(nil)
	_ executor.DiskTester = (*RawDisks)(nil)
	_ executor.Queuer     = (*FileSystems)(nil)
	_ executor.Queuer     = (*VolumeGroups)(nil)
	_ executor.Queuer     = (*RawDisks)(nil)
)

func notTested(disk string, answer executor.DiskAnswer, err error) []executor.DiskTest {
	return []executor.DiskTest{{Disk: disk, Answer: answer, Why: err.Error()}}
}

// TestDisks implements executor.DiskTester. It tests the mount during a release too, because Stop waits for such a test.
func (x *FileSystems) TestDisks(ctx context.Context, r executor.Resource, use executor.DiskUse) []executor.DiskTest {
	t, err := x.target(ctx, r)
	if err != nil {
		return notTested(r.FileSystem.Device, executor.DiskAbsent, err)
	}
	if use == executor.DiskIdle {
		t.MountPoint = ""
	}
	return diskprobe.Node.Test(ctx, t)
}

// tagged remembers which device blkid has found for a tag, on a node whose /dev/disk lacks it. blkid reads all disks.
var tagged sync.Map

// target returns the device that is mounted here, or else the one that a start would mount. It has none for a file system
// from a server or in memory.
func (x *FileSystems) target(ctx context.Context, r executor.Resource) (t diskprobe.Target, err error) {
	f := r.FileSystem
	h, _, _ := x.held.Load(mountKey(f)) // the probe reports any error
	d := h.Device
	if h.Point == "" {
		if n, ok := numberOf(f.Device); ok {
			return diskprobe.Target{Devices: []uint64{n}, Names: []string{f.Device}}, nil
		}
		if known, ok := tagged.Load(f.Device); ok && !known.(blockdev.Device).Removed() {
			return diskprobe.Target{Devices: []uint64{known.(blockdev.Device).Number}}, nil
		}
		if d, err = x.deviceOf(ctx, r); err != nil {
			return t, err
		}
		if d.Block && !strings.HasPrefix(f.Device, "/") {
			tagged.Store(f.Device, blockdev.Of(d.Rdev))
		}
	}
	number := h.Disk.Number
	switch {
	case d.Bind || d.Loop && !d.Block && number == 0: // the disk with the directory or the image
		number = d.Dev
	case number == 0:
		number = d.Rdev
	}
	if unix.Major(number) == 0 {
		return t, nil
	}
	return diskprobe.Target{Devices: []uint64{number}, Names: []string{d.Path}, MountPoint: h.Point}, nil
}

// TestDisks implements executor.DiskTester for the mounted file systems. The volume group stands for the others.
func (x *AllFileSystems) TestDisks(ctx context.Context, r executor.Resource, use executor.DiskUse) []executor.DiskTest {
	if use == executor.DiskIdle {
		return nil
	}
	devices, _ := x.devices(r.All.VolumeGroup) // the volume group's test reports any error
	mounts, _, _ := mountsOf(devices)
	var targets []diskprobe.Target
	for _, m := range mounts {
		targets = append(targets, diskprobe.Target{Devices: []uint64{m.device.number()}, MountPoint: m.Point})
	}
	return testAll(ctx, targets)
}

// TestDisks implements executor.DiskTester.
func (x *VolumeGroups) TestDisks(ctx context.Context, r executor.Resource, _ executor.DiskUse) []executor.DiskTest {
	t, err := x.target(r)
	if err != nil {
		return notTested("of volume group "+r.Name, executor.DiskAbsent, err)
	}
	return diskprobe.Node.Test(ctx, t)
}

// noteDisks remembers the disks of a volume group, because LVM cannot name them while one of them hangs.
func (x *VolumeGroups) noteDisks(v *vgReport) {
	var names []string
	for _, d := range v.disks {
		if d.Missing == "" {
			names = append(names, d.Name)
		}
	}
	x.lastDisks.Store(v.Name, names)
}

// target returns the active logical volumes, or else the disks that LVM has last reported.
func (x *VolumeGroups) target(r executor.Resource) (t diskprobe.Target, err error) {
	devices, err := x.devices(r.VolumeGroup.Name)
	for _, d := range devices {
		t.Devices = append(t.Devices, d.number())
	}
	if err != nil || len(devices) > 0 {
		return t, err
	}
	last, _ := x.lastDisks.Load(r.VolumeGroup.Name)
	t.Names, _ = last.([]string)
	for _, name := range t.Names {
		n, ok := blockdev.NumberAt(name)
		if !ok {
			return t, fmt.Errorf("this node no longer has %s", name)
		}
		t.Devices = append(t.Devices, n)
	}
	if len(t.Devices) == 0 {
		return t, fmt.Errorf("LVM has not named the disks of volume group %s yet", r.VolumeGroup.Name)
	}
	return t, nil
}

// TestDisks implements executor.DiskTester.
func (x *RawDisks) TestDisks(ctx context.Context, r executor.Resource, _ executor.DiskUse) []executor.DiskTest {
	number, path, err := x.disk(r)
	if err != nil {
		return notTested(r.Disk.Device, executor.DiskAbsent, err)
	}
	return diskprobe.Node.Test(ctx, diskprobe.Target{Devices: []uint64{number}, Names: []string{path}})
}

// EndlessQueues implements executor.Queuer. Other checks report a device that is missing.
func (x *FileSystems) EndlessQueues(ctx context.Context, r executor.Resource) []string {
	t, _ := x.target(ctx, r)
	return endless(ctx, x.run, r, t.Devices)
}

// EndlessQueues implements executor.Queuer.
func (x *VolumeGroups) EndlessQueues(ctx context.Context, r executor.Resource) []string {
	t, _ := x.target(r)
	return endless(ctx, x.o.Runner, r, t.Devices)
}

// EndlessQueues implements executor.Queuer.
func (x *RawDisks) EndlessQueues(ctx context.Context, r executor.Resource) []string {
	number, _, err := x.disk(r)
	if err != nil {
		return nil
	}
	return endless(ctx, x.run, r, []uint64{number})
}

// endless names the maps that queue and for which multipathd counts nothing down. The kernel shows a limited queue like
// an endless one, and only multipathd ends it. So all are endless if that does not answer.
func endless(ctx context.Context, run *executor.Runner, r executor.Resource, devices []uint64) []string {
	maps := diskprobe.Node.Queueing(devices)
	if len(maps) == 0 {
		return nil
	}
	tool, err := findTool("multipathd")
	if err != nil || run == nil {
		return maps
	}
	out := run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "look", Path: tool, Trusted: true, Unrecorded: true,
		Args: []string{"show", "maps", "raw", "format", "%n %Q"}, Timeout: 3 * time.Second, OutputLimit: reportLimit})
	limited := limitedQueues(out.Output)
	return slices.DeleteFunc(maps, func(name string) bool { return slices.Contains(limited, name) })
}

// countdown matches a map whose no_path_retry is a number: checks while it has paths, and seconds afterwards. See
// snprint_queueing in libmultipath/print.c.
var countdown = regexp.MustCompile(`(?m)^(\S+) +\d+ (?:chk|sec) *$`)

func limitedQueues(shown string) (names []string) {
	for _, m := range countdown.FindAllStringSubmatch(shown, -1) {
		names = append(names, m[1])
	}
	return names
}
