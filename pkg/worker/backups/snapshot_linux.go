package backups

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/archive"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/linux/mtab"
)

// A frozen source reads snapshots of file systems. They are mounted below dir, in a mount namespace that only this source and its tar have. So the
// mounts end with them, however they end, and nothing else can hold the volume group.
type frozen struct {
	archive.Files
	dir  string
	from []executor.Frozen // the outer before the inner
}

// Stream mounts the snapshots and reads them.
func (f frozen) Stream(ctx context.Context, w io.Writer) (r archive.Report, err error) {
	done := make(chan struct{})
	go onThread(func() {
		defer close(done)
		if err = f.mount(); err != nil {
			return
		}
		files := f.Files
		files.Root, files.OneFS = f.dir, false
		files.Names = slices.DeleteFunc(slices.Clone(f.Names), func(name string) bool { // an inner one comes with the outer
			return slices.ContainsFunc(f.Names, func(outer string) bool { return name != outer && cluster.Below(name, outer) })
		})
		r, err = files.Stream(ctx, w)
	})
	<-done
	return r, err
}

// onThread calls f on a thread that ends after it, with its namespaces. The first thread of a process never ends.
func onThread(f func()) {
	runtime.LockOSThread() // it is never unlocked
	if unix.Gettid() != unix.Getpid() {
		f()
		return
	}
	defer runtime.UnlockOSThread()
	done := make(chan struct{})
	go func() { // this thread is taken
		defer close(done)
		onThread(f)
	}()
	<-done
}

// mount leaves the mount namespace of this process for a new one, and mounts the snapshots there.
func (f frozen) mount() error {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("mount the snapshots apart from the other file systems: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil { // else the host would see what follows
		return fmt.Errorf("mount the snapshots apart from the other file systems: %w", err)
	}
	if err := f.leaveOthers(); err != nil {
		return err
	}
	if err := unix.Mount("holdfast", f.dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0700,size=1m"); err != nil {
		return fmt.Errorf("make the mount points of the snapshots: %w", err)
	}
	for _, s := range f.from {
		point := filepath.Join(f.dir, s.MountPoint)
		if err := os.MkdirAll(point, 0o755); err != nil {
			return err
		}
		options := "" // a journal that is not empty is replayed, because the snapshot can be written
		if s.Type == "xfs" {
			options = "nouuid" // else it refuses a second one with the same id
		}
		if err := unix.Mount(s.Device, point, s.Type, unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV, options); err != nil {
			return fmt.Errorf("mount the snapshot of %s (%s): %w", s.MountPoint, s.Device, err)
		}
	}
	return nil
}

// needed are the directories that tar itself needs.
var needed = []string{"/proc", "/dev", "/usr", "/opt", "/lib", "/lib64", "/bin"}

// leaveOthers unmounts in the new namespace what tar does not need. A copy of a mount would keep a file system busy that somebody unmounts.
func (f frozen) leaveOthers() error {
	table, err := mtab.Read("thread-self")
	if err != nil {
		return err
	}
	for _, m := range slices.Backward(table) {
		point := m.Point
		if cluster.Below(f.dir, point) || slices.ContainsFunc(needed, func(dir string) bool { return cluster.Below(dir, point) || cluster.Below(point, dir) }) {
			continue
		}
		_ = unix.Unmount(point, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) // one that went with its parent is gone
	}
	return nil
}
