package linux

import (
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/diskprobe"
)

// TestDirectories implements executor.DirectoryTester. It tests the mounts on a standby too, because no release waits
// for them.
func (Directories) TestDirectories(ctx context.Context, paths []string) []executor.DiskTest {
	mounts, err := mtab.Read("self")
	if err != nil {
		return notTested("of "+strings.Join(paths, ", "), executor.DiskUntested, err)
	}
	return testAll(ctx, targetsOf(paths, mounts))
}

// EndlessQueuesBelow implements executor.DirectoryTester.
func (x Directories) EndlessQueuesBelow(ctx context.Context, r executor.Resource, paths []string) []string {
	mounts, _ := mtab.Read("self") // the test of the disks reports any error
	var devices []uint64
	for _, t := range targetsOf(paths, mounts) {
		devices = append(devices, t.Devices...)
	}
	return endless(ctx, x.Runner, r, devices)
}

func testAll(ctx context.Context, targets []diskprobe.Target) []executor.DiskTest {
	found := make([][]executor.DiskTest, len(targets))
	var tests sync.WaitGroup
	for i, t := range targets {
		tests.Go(func() { found[i] = diskprobe.Node.Test(ctx, t) })
	}
	tests.Wait()
	return slices.Concat(found...)
}

// targetsOf returns one target for each device that holds some of the paths. It asks no file system, because that may
// hang.
func targetsOf(paths []string, mounts []mtab.Mount) (targets []diskprobe.Target) {
	for _, path := range paths {
		m := mountWith(path, mounts)
		number := unix.Mkdev(m.Major, m.Minor)
		if m.Type == "btrfs" { // it makes up a number of its own
			number, _ = blockdev.NumberAt(m.Source)
		}
		if unix.Major(number) != 0 && !slices.ContainsFunc(targets, func(t diskprobe.Target) bool { return t.Devices[0] == number }) {
			targets = append(targets, diskprobe.Target{Devices: []uint64{number}, Names: []string{m.Source}, MountPoint: m.Point, Stays: true})
		}
	}
	return targets
}

// mountWith returns the mount that a path leads into.
func mountWith(path string, mounts []mtab.Mount) (found mtab.Mount) {
	for _, m := range mounts {
		if mtab.Below(path, m.Point) && len(m.Point) >= len(found.Point) && mtab.Hider(m, mounts) == nil {
			found = m
		}
	}
	return found
}
