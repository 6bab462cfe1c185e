package consensus

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// run1 runs a program and returns its output.
func run1(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// A movingDisk is a file system image that can be mounted from a different loop device each time, like a disk that is
// renumbered at boot.
type movingDisk struct{ fsType, image, dir, device string }

func newDisk(t *testing.T, fsType string) *movingDisk {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system takes root")
	}
	if _, err := exec.LookPath("mkfs." + fsType); err != nil {
		t.Skipf("there is no mkfs.%s on this machine", fsType)
	}
	d := &movingDisk{fsType: fsType, image: filepath.Join(t.TempDir(), "image"), dir: t.TempDir()}
	run1(t, "truncate", "-s", "320M", d.image) // the least that mkfs.xfs takes
	run1(t, "mkfs."+fsType, "-q", d.image)
	return d
}

// boot mounts the disk under a new device number.
func (d *movingDisk) boot(t *testing.T) {
	t.Helper()
	before := d.device
	next := run1(t, "losetup", "--find", "--show", d.image)
	t.Cleanup(func() { run1(t, "losetup", "--detach", next) })
	if next == before {
		t.Fatalf("the disk has its old number: %s", next)
	}
	must(t, unix.Mount(next, d.dir, d.fsType, 0, ""))
	d.device = next
	t.Cleanup(func() { _ = unix.Unmount(d.dir, 0) })
}

func (d *movingDisk) halt(t *testing.T) {
	t.Helper()
	must(t, unix.Unmount(d.dir, 0))
}

// withoutUUID removes the UUID from the record, as if an older version had written it.
func withoutUUID(t *testing.T, dir string) {
	t.Helper()
	id, err := LoadIdentity(dir)
	must(t, err)
	if id.Place.UUID == "" {
		t.Error("the record has no UUID of the file system")
	}
	id.Place.UUID = ""
	must(t, id.save())
}

// A disk can be renumbered at boot, when a disk was added or disks are discovered in a different order. The store on it
// still counts as the same store, but a copy of it does not.
func TestA10StoreSurvivesDeviceRenumbering(t *testing.T) {
	for _, fsType := range []string{"xfs", "ext4"} {
		t.Run(fsType, func(t *testing.T) {
			if executortest.RerunWithOwnMounts(t) {
				return
			}
			disk := newDisk(t, fsType)
			disk.boot(t)
			dir := filepath.Join(disk.dir, "raft")
			must(t, open1(t, dir, nil))
			for _, old := range []bool{false, true, false} {
				if old {
					withoutUUID(t, dir)
				}
				disk.halt(t)
				disk.boot(t)
				if err := open1(t, dir, nil); err != nil {
					t.Errorf("under another number (record without a UUID: %v): %v", old, err)
				}
			}

			other := newDisk(t, fsType)
			other.boot(t)
			copied := filepath.Join(other.dir, "raft")
			run1(t, "cp", "-a", dir, copied)
			if err := open1(t, copied, nil); !errors.Is(err, ErrAmnesia) {
				t.Errorf("a copy of the files: error %v, want ErrAmnesia", err)
			}
			copied += "2" // the first copy has recorded its new place
			run1(t, "cp", "-a", dir, copied)
			withoutUUID(t, copied)
			if err := open1(t, copied, nil); !errors.Is(err, ErrAmnesia) {
				t.Errorf("a copy of the files with an older record: error %v, want ErrAmnesia", err)
			}
			disk.halt(t)

			// The whole disk was cloned, and the clone was given its own UUID, which it needs to be mounted alongside
			// the original.
			clone := &movingDisk{fsType: fsType, image: filepath.Join(t.TempDir(), "image"), dir: t.TempDir()}
			run1(t, "cp", "--sparse=always", disk.image, clone.image)
			if fsType == "xfs" {
				run1(t, "xfs_admin", "-U", "generate", clone.image)
			} else {
				run1(t, "e2fsck", "-fp", clone.image)
				run1(t, "tune2fs", "-U", "random", clone.image)
			}
			clone.boot(t)
			if err := open1(t, filepath.Join(clone.dir, "raft"), nil); !errors.Is(err, ErrAmnesia) {
				t.Errorf("a copy of the disk with a UUID of its own: error %v, want ErrAmnesia", err)
			}
		})
	}
}

// The kernel has two calls that return the UUID. Not every kernel has the one that works for all file systems.
func TestUUIDMatchesSuperblock(t *testing.T) {
	disk := newDisk(t, "xfs")
	disk.boot(t)
	want := strings.ReplaceAll(run1(t, "blkid", "-p", "-o", "value", "-s", "UUID", disk.device), "-", "")
	if got := uuidOf(disk.dir); got != want {
		t.Errorf("the UUID is %q, blkid says %s", got, want)
	}
}
