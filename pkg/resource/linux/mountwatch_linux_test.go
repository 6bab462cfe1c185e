package linux

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The kernel signals each mount, remount and unmount, and nothing else.
func TestMountChangesAreSignalled(t *testing.T) {
	point := t.TempDir()
	changes, err := newFS(t).Changes(t.Context())
	check(t, err)
	told := func(what string) {
		t.Helper()
		select {
		case <-changes:
		case <-time.After(10 * time.Second):
			t.Fatalf("%s: nothing was told in 10 s", what)
		}
	}
	for range 3 {
		check(t, unix.Mount("none", point, "tmpfs", 0, ""))
		told("a mount")
		check(t, unix.Mount("none", point, "tmpfs", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
		told("a remount")
		check(t, unix.Unmount(point, unix.MNT_DETACH))
		told("an unmount")
	}
}

// A file system that no longer accepts writes is detected, in each way that the kernel can show it.
func TestUnwritableFileSystemIsDetected(t *testing.T) {
	for name, spoil := range map[string]func(t *testing.T, r executor.Resource){
		"read-only file system": func(t *testing.T, r executor.Resource) {
			tool(t, "mount", "-o", "remount,ro", r.FileSystem.MountPoint)
		},
		"read-only mount": func(t *testing.T, r executor.Resource) {
			tool(t, "mount", "-o", "remount,bind,ro", r.FileSystem.MountPoint)
		},
		"error in the file system": func(t *testing.T, r executor.Resource) {
			tool(t, "mount", "-o", "remount,errors=remount-ro", r.FileSystem.MountPoint)
			var st unix.Stat_t
			check(t, unix.Stat(r.FileSystem.MountPoint, &st))
			mounts, err := mtab.Read("self")
			check(t, err)
			for _, m := range mounts {
				if unix.Mkdev(m.Major, m.Minor) == st.Dev {
					trigger := filepath.Join("/sys/fs/ext4", filepath.Base(m.Source), "trigger_fs_error")
					if err := os.WriteFile(trigger, []byte("a test"), 0o200); errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) {
						t.Skipf("no error can be made here: %v", err)
					} else {
						check(t, err)
					}
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := os.Stat("/dev/loop-control"); err != nil {
				t.Skip("there are no loop devices here")
			}
			dir, x := t.TempDir(), newFS(t)
			r := fileSystem("fs", image(t, dir, "fs"), filepath.Join(dir, "mnt"), "ext4", "loop")
			unmountAtEnd(t, r)
			if res := x.Start(t.Context(), r); res.Err != nil {
				t.Fatal(res)
			}
			if res := x.Monitor(t.Context(), r, 0); res.Err != nil || res.Status != executor.Running {
				t.Fatalf("before: %+v", res)
			}
			spoil(t, r)
			if res := x.Monitor(t.Context(), r, 0); !errors.Is(res.Err, executor.ErrUnusable) {
				t.Errorf("it was not seen: %+v", res)
			}
			r.FileSystem.Options = "loop,ro"
			if res := x.Monitor(t.Context(), r, 0); res.Err != nil {
				t.Errorf("the definition wants it read-only: %+v", res)
			}
		})
	}
}

// A foreign host that uses one of our addresses is detected by a probe that does not disturb the address.
func TestDuplicateAddressIsDetected(t *testing.T) {
	p, w := newPeer(t)
	x := NewServiceIP(AddressOptions{ProbeWait: time.Second})
	defer x.Close()
	r := executor.Resource{Kind: executor.KindServiceIP, Name: "svc", Group: "rg", IP: &executor.Address{Label: "svc", Address: w.ip("100"),
		Network: "net", NodeAddress: w.ip("1")}}
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res)
	}
	if who, err := x.Others(t.Context(), r); who != "" || err != nil {
		t.Errorf("before anybody took it: %q, %v", who, err)
	}
	addAddress(t, p.h, "br0", w.ip("100")+"/24")
	bridge, err := p.h.LinkByName("br0")
	check(t, err)
	if who, err := x.Others(t.Context(), r); !strings.EqualFold(who, bridge.Attrs().HardwareAddr.String()) || err != nil {
		t.Errorf("found %q, %v; it is %s", who, err, bridge.Attrs().HardwareAddr)
	}
	if i := holders(snapshotAll(t), netip.MustParseAddr(w.ip("100"))); len(i) != 1 {
		t.Errorf("the address is on %d interfaces", len(i))
	}
}

func snapshotAll(t *testing.T) []*netInterface {
	t.Helper()
	all, err := interfaces()
	check(t, err)
	return all
}
