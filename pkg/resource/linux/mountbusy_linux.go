package linux

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// freeFromKernel stops the kernel's own uses of files in a mount: swap files, and loop devices with their mounts. It
// returns the processes that have such a loop device open.
func (x *FileSystems) freeFromKernel(ctx context.Context, r executor.Resource, m mtab.Mount, timeout time.Duration) ([]blockdev.User, error) {
	if ofNetwork(m.Type) { // any file query would block if the server is gone
		return nil, nil
	}
	if err := x.swapOff(ctx, r, func(path string) bool { return mtab.Below(path, m.Point) }); err != nil {
		return nil, err
	}
	var users []blockdev.User
	for _, l := range blockdev.Loops(m.Point) {
		numbers, holders := l.WithPartitions()
		if len(holders) > 0 {
			return nil, fmt.Errorf("its file %s is the loop device %s, which %s uses; remove that device (lsblk %s)", l.File, l.Node, holders[0], l.Node)
		}
		ofLoop := func(path string) bool { n, ok := numberOf(path); return ok && slices.Contains(numbers, n) }
		if err := x.swapOff(ctx, r, ofLoop); err != nil {
			return nil, err
		}
		err := x.unmountDependents(ctx, r, timeout, func(d mtab.Mount) bool {
			return (slices.Contains(numbers, unix.Mkdev(d.Major, d.Minor)) || d.Major == 0 && ofLoop(d.Source)) && !l.Replaced()
		})
		if err != nil {
			return nil, err
		}
		x.log.Warn("detaching a loop device that keeps a file system busy", "mount_point", m.Point, "device", l.Node, "file", l.File)
		if err := l.Detach(); err != nil {
			return nil, err
		}
		if open := blockdev.UsersOfDevice(numbers...); !l.Replaced() {
			users = append(users, open...)
		}
	}
	return users, nil
}

func (x *FileSystems) swapOff(ctx context.Context, r executor.Resource, is func(path string) bool) error {
	for _, path := range blockdev.Swaps() {
		if !is(path) {
			continue
		}
		tool, err := findTool("swapoff")
		if err != nil {
			return fmt.Errorf("%s is used as swap space, and %w", path, err)
		}
		x.log.Warn("switching off swap space that keeps a file system busy", "file_system", r.FileSystem.Name, "swap", path)
		o := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "swapoff", Path: tool, Args: []string{"--", path}, Trusted: true})
		if o.Err != nil {
			return fmt.Errorf("%s is used as swap space, and swapoff failed: %w", path, lastSaid(o))
		}
	}
	return nil
}

// unmountDependents unmounts all mounts that are backed by files in the file system, wherever they are.
func (x *FileSystems) unmountDependents(ctx context.Context, r executor.Resource, timeout time.Duration, depends func(mtab.Mount) bool) error {
	for range maxMounts {
		mounts, err := mtab.Read("self")
		at := slices.IndexFunc(mounts, depends)
		if err != nil || at < 0 {
			return err
		}
		if mtab.Below(r.FileSystem.MountPoint, mounts[at].Point) {
			return fmt.Errorf("%s is mounted on %s from files of file system %s; unmount it", mounts[at].Source, mounts[at].Point, r.FileSystem.Name)
		}
		if err := x.unmountInside(ctx, r, mtab.LeafOf(mounts[at], mounts), mounts, timeout); err != nil {
			return err
		}
	}
	return fmt.Errorf("too many mounts depend on file system %s", r.FileSystem.Name)
}

// uncover deals with a mount that hides the file system from above. umount and the search for users work by path, and
// would hit the wrong file system. A mount that covers another of the group's file systems has to be removed anyway.
func (x *FileSystems) uncover(ctx context.Context, r executor.Resource, cover mtab.Mount, mounts []mtab.Mount, timeout time.Duration) error {
	if o, is := ownerAt(r, cover.Point, mounts); is && o.group == r.Group && mtab.On(cover.Point, mounts).ID != cover.ID {
		return x.unmount(ctx, r, mtab.LeafOf(cover, mounts), timeout)
	}
	return hidden(r, cover)
}

func hidden(r executor.Resource, cover mtab.Mount) error {
	return fmt.Errorf("file system %s cannot be unmounted because %s is mounted on %s and hides it; run: umount %s",
		r.FileSystem.Name, cover.Source, cover.Point, cover.Point)
}

// lingerLimit is how long the kernel may keep a disk after the unmount when no process can be found that holds it.
const lingerLimit = 2 * time.Second

// awaitGone kills the processes that keep an unmounted file system alive, and waits until the kernel has released its
// disk.
func (x *FileSystems) awaitGone(ctx context.Context, r executor.Resource, s sight, timeout time.Duration) error {
	m := mtab.Mount{Point: s.held.Point}
	began, asked, killed := time.Now(), map[int]bool{}, map[int]bool{}
	for quiet := began; s.lingers != nil; {
		users := blockdev.UsersOfUnmounted(s.held.Disk.Number)
		if len(users) > 0 {
			quiet = time.Now()
		}
		if !executor.MayKill(ctx, began, timeout) {
			x.signal(users, syscall.SIGTERM, asked, m)
		} else {
			x.signal(users, syscall.SIGKILL, killed, m)
		}
		if sleep.For(ctx, 50*time.Millisecond) != nil {
			return s.lingers
		}
		if time.Since(quiet) > lingerLimit {
			return s.lingers
		}
		var err error
		if s, err = x.look(ctx, r); err != nil {
			return err
		}
	}
	return nil
}
