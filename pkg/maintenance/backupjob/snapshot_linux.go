package backupjob

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A frozen source reads file system snapshots. They are mounted below dir, in a mount namespace that only this source
// and its tar use. The mounts therefore go away however those two end, and nothing else can hold the volume group.
type frozen struct {
	archive.Files
	dir  string
	from []executor.Frozen // outer file systems first
}

// Stream mounts the snapshots and reads them.
func (f frozen) Stream(ctx context.Context, w io.Writer) (r catalog.Report, err error) {
	done := make(chan struct{})
	go onThread(func() {
		defer close(done)
		if err = f.mount(); err != nil {
			return
		}
		files := f.Files
		files.Root, files.OneFS = f.dir, false
		files.Names = slices.DeleteFunc(slices.Clone(f.Names), func(name string) bool { // an inner file system is read with the outer one
			return slices.ContainsFunc(f.Names, func(outer string) bool { return name != outer && cluster.Below(name, outer) })
		})
		r, err = files.Stream(ctx, w)
	})
	<-done
	return r, err
}

// onThread calls f on a thread that exits afterwards, taking its namespaces with it. The main thread of a process never
// exits.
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

// mount switches from this process's mount namespace to a new one, and mounts the snapshots there.
func (f frozen) mount() error {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("mount the snapshots apart from the other file systems: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil { // otherwise the host would see the following mounts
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
		options := "" // the snapshot is writable, so a non-empty journal is replayed
		if s.Type == "xfs" {
			options = "nouuid" // otherwise it refuses a second file system with the same id
		}
		if err := unix.Mount(s.Device, point, s.Type, unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV, options); err != nil {
			return fmt.Errorf("mount the snapshot of %s (%s): %w", s.MountPoint, s.Device, err)
		}
	}
	return nil
}

// needed are the directories that tar itself needs.
var needed = []string{"/proc", "/dev", "/usr", "/opt", "/lib", "/lib64", "/bin"}

// leaveOthers unmounts everything that tar does not need in the new namespace. A copy of a mount would keep a file
// system busy when someone tries to unmount it.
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
		_ = unix.Unmount(point, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) // it may have gone with its parent
	}
	return nil
}
