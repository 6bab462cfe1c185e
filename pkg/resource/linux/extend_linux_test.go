package linux

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// xfsImage creates an XFS image. Unlike ext4, XFS can be extended without the right to exceed quotas, which a container
// may lack. XFS needs at least 300 MiB.
func xfsImage(t *testing.T, dir, name string) string {
	t.Helper()
	needLoop(t)
	for _, name := range []string{"mkfs.xfs", "xfs_growfs"} {
		if _, err := findTool(name); err != nil {
			t.Skip(err)
		}
	}
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path, nil, 0o600))
	check(t, os.Truncate(path, 320<<20))
	tool(t, "mkfs.xfs", "-q", path)
	return path
}

func starts(t *testing.T, x executor.Executor, r executor.Resource) {
	t.Helper()
	unmountAtEnd(t, r)
	if res := x.Start(t.Context(), r); res.Err != nil || res.Status != executor.Running {
		t.Fatalf("start: %+v", res)
	}
}

// extends expects a file system of about these sizes in MiB, minus the space for its log and maps.
func extends(t *testing.T, x *FileSystems, r executor.Resource, g executor.Growth, before, after int64) {
	t.Helper()
	e, err := x.Extend(t.Context(), r, g)
	near := func(bytes, want int64) bool { return bytes>>20 <= want && bytes>>20 > want-90 }
	if err != nil || !near(e.Before, before) || !near(e.After, after) {
		t.Fatalf("%+v, %v; wanted %d and %d MiB", e, err, before, after)
	}
}

func TestExtendImage(t *testing.T) {
	dir, x := t.TempDir(), newFS(t)
	r := fileSystem("big", xfsImage(t, dir, "big"), filepath.Join(dir, "mnt"), "xfs", "loop")
	if _, err := x.Extend(t.Context(), r, executor.Growth{Bytes: 1 << 30}); err == nil || !strings.Contains(err.Error(), "is not mounted") {
		t.Errorf("one that is not mounted: %v", err)
	}
	starts(t, x, r)
	extends(t, x, r, executor.Growth{Bytes: 100 << 20, More: true}, 320, 420)
	extends(t, x, r, executor.Growth{Bytes: 500 << 20}, 420, 500)
	extends(t, x, r, executor.Growth{Bytes: 500 << 20}, 500, 500)
	extends(t, x, r, executor.Growth{}, 500, 500)
	if _, err := x.Extend(t.Context(), r, executor.Growth{Bytes: 400 << 20}); err == nil || !strings.Contains(err.Error(), "does not shrink") {
		t.Errorf("a smaller one: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := x.Extend(ended, r, executor.Growth{}); err == nil {
		t.Error("it was extended after its time was over")
	}
}

// lvextend emulates LVM's command on a loop device. It knows one logical volume, and allocates at most 1 GiB.
const lvextend = `#!/bin/sh
[ "$1 $2 $4" = "lvextend --size /dev/mapper/vg-lv" ] || { echo "  wrong: $*" >&2; exit 3; }
size=${3%%b}
[ "$size" -le 1073741824 ] || { echo '  Insufficient free space: 256 extents needed, but only 175 available' >&2; exit 5; }
truncate -s "$size" %[1]s && losetup -c %[2]s && echo $((size / 512)) > %[3]s/size
`

func TestExtendLogicalVolume(t *testing.T) {
	dir := t.TempDir()
	image := xfsImage(t, dir, "lv")
	out, err := exec.Command("losetup", "--find", "--show", image).Output()
	check(t, err)
	device := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", device).Run() })
	number, _ := numberOf(device)
	sys := filepath.Join(dir, "dev", "block", fmt.Sprintf("%d:%d", unix.Major(number), unix.Minor(number)))
	check(t, os.MkdirAll(filepath.Join(sys, "dm"), 0o755))
	check(t, os.WriteFile(filepath.Join(sys, "size"), []byte("655360\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "lvm"), fmt.Appendf(nil, lvextend, image, device, sys), 0o700))
	x := NewFileSystem(FileSystemOptions{Runner: executortest.Runner(t, ""), SysDir: dir, CommandDir: dir})
	r := fileSystem("data", device, filepath.Join(dir, "mnt"), "xfs", "")
	starts(t, x, r)
	if _, err := x.Extend(t.Context(), r, executor.Growth{Bytes: 1 << 29}); err == nil || !strings.Contains(err.Error(), "is not a logical volume") {
		t.Errorf("a disk: %v", err)
	}
	check(t, os.Truncate(image, 400<<20)) // the disk is grown externally
	tool(t, "losetup", "-c", device)
	extends(t, x, r, executor.Growth{}, 320, 400)
	check(t, os.WriteFile(filepath.Join(sys, "size"), []byte("819200\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(sys, "dm", "uuid"), []byte("LVM-x\n"), 0o600))
	check(t, os.WriteFile(filepath.Join(sys, "dm", "name"), []byte("vg-lv\n"), 0o600))
	extends(t, x, r, executor.Growth{Bytes: 100 << 20, More: true}, 400, 500)
	if _, err := x.Extend(t.Context(), r, executor.Growth{Bytes: 1 << 31}); err == nil || !strings.Contains(err.Error(), "Insufficient free space: 256 extents needed") {
		t.Errorf("more than there is: %v", err)
	}
	extends(t, x, r, executor.Growth{Bytes: 500 << 20}, 500, 500)
}

func TestExtendRejectsImpossibleRequests(t *testing.T) {
	dir, x := t.TempDir(), newFS(t)
	needLoop(t)
	check(t, os.Mkdir(filepath.Join(dir, "a"), 0o755))
	for want, r := range map[string]executor.Resource{
		"no device of its own": fileSystem("t", "t", filepath.Join(dir, "t"), "tmpfs", "size=1m"),
		"has no device":        fileSystem("b", filepath.Join(dir, "a"), filepath.Join(dir, "b"), "bind", ""),
	} {
		starts(t, x, r)
		if _, err := x.Extend(t.Context(), r, executor.Growth{Bytes: 1 << 20, More: true}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", r.Name, err)
		}
	}
	// If the kernel refuses, its message is passed on; otherwise the file system has grown.
	r := fileSystem("e", image(t, dir, "e"), filepath.Join(dir, "e4"), "ext4", "loop")
	starts(t, x, r)
	switch e, err := x.Extend(t.Context(), r, executor.Growth{Bytes: 4 << 20, More: true}); {
	case err == nil && e.After <= e.Before:
		t.Errorf("ext4: %+v", e)
	case err != nil && !strings.Contains(err.Error(), "Permission denied"):
		t.Errorf("ext4: %v", err)
	}
}
