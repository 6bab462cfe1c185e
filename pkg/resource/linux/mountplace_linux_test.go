package linux

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// If the path to a mount point contains a link, as /var/run leads to /run, the file system is found and unmounted where
// the kernel has it.
func TestMountPointBehindSymlink(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	for _, d := range []string{"real", "source"} {
		check(t, os.Mkdir(filepath.Join(dir, d), 0o755))
	}
	check(t, os.Symlink("real", filepath.Join(dir, "link")))
	check(t, os.Symlink(filepath.Join(dir, "link", "web"), filepath.Join(dir, "direct")))
	for name, r := range map[string]executor.Resource{
		"bind":   fileSystem("web", filepath.Join(dir, "source"), filepath.Join(dir, "link/web"), "bind", ""),
		"tmpfs":  fileSystem("web", "none", filepath.Join(dir, "link/web"), "tmpfs", "size=1m"),
		"loop":   fileSystem("web", image(t, dir, "img"), filepath.Join(dir, "link/web"), "ext4", "loop"),
		"itself": fileSystem("web", filepath.Join(dir, "source"), filepath.Join(dir, "direct"), "bind", ""),
	} {
		t.Run(name, func(t *testing.T) {
			x := newFS(t)
			behind := r
			f := *r.FileSystem
			f.MountPoint = filepath.Join(dir, "real", "web")
			behind.FileSystem = &f
			unmountAtEnd(t, behind)
			check(t, os.MkdirAll(f.MountPoint, 0o755))
			if res := x.Start(t.Context(), r); res.Err != nil || res.Status != executor.Running || !mounted(t, behind) {
				t.Fatalf("start: %+v", res)
			}
			if res := x.Probe(t.Context(), r); res.Status != executor.Running {
				t.Errorf("probe: %+v", res)
			}
			if res := x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped || mounted(t, behind) {
				t.Errorf("stop: %+v, mounted: %v", res, mounted(t, behind))
			}
		})
	}
}

func TestRealPath(t *testing.T) {
	dir := t.TempDir()
	check(t, os.MkdirAll(filepath.Join(dir, "a/b"), 0o755))
	for link, to := range map[string]string{"rel": "a/../a/b", "abs": dir + "/a", "loop": "loop", "up": "a/b/../../rel"} {
		check(t, os.Symlink(to, filepath.Join(dir, link)))
	}
	for path, want := range map[string]string{"a": "a", "rel": "a/b", "abs/b/none/x": "a/b/none/x", "up/new": "a/b/new", "loop": "loop", "hidden": "hidden"} {
		if got := realPath(filepath.Join(dir, path), []mtab.Mount{{Point: filepath.Join(dir, "hidden")}}); got != filepath.Join(dir, want) {
			t.Errorf("%s is %s, wanted %s", path, got, want)
		}
	}
}

// A chroot's /proc, an image, a container's leftovers and a mount over the file system itself are all unmounted with
// it, and their users are killed.
func TestStopUnmountsNestedMounts(t *testing.T) {
	r := tmpfs(t)
	r.FileSystem.StopTimeout = 8 * time.Second // finding the users is slow on a busy machine, and they get half of this
	x := started(t, r)
	point := r.FileSystem.MountPoint
	for _, m := range []struct{ at, source, fsType, options string }{
		{"jail/proc", "proc", "proc", ""}, {"a", "none", "tmpfs", ""}, {"merged", "overlay", "overlay", "lowerdir=" + point + "/jail:" + point + "/a"}, {"a/b", "none", "tmpfs", ""},
		{".", "cover", "tmpfs", ""}, {"under", "none", "tmpfs", ""},
	} {
		at := filepath.Join(point, m.at)
		check(t, os.MkdirAll(at, 0o755))
		check(t, unix.Mount(m.source, at, m.fsType, 0, m.options))
	}
	check(t, os.MkdirAll(filepath.Join(point, "work"), 0o755))
	user := holder(t, filepath.Join(point, "under"), true)
	if res := x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped {
		t.Fatalf("stop: %+v", res)
	}
	table, err := os.ReadFile("/proc/self/mounts")
	check(t, err)
	if strings.Contains(string(table), point) {
		t.Errorf("left: %s", table)
	}
	_ = user.Wait()
	if ws := user.ProcessState.Sys().(syscall.WaitStatus); ws.Signal() != syscall.SIGKILL {
		t.Errorf("who worked in it ended by %v", ws.Signal())
	}
}

// ofGroups puts file systems into a definition, each into the group of its resource.
func ofGroups(rs ...*executor.Resource) {
	d := &cluster.Definition{}
	for _, r := range rs {
		d.FileSystems = append(d.FileSystems, *r.FileSystem)
		if g := d.Group(r.Group); g != nil {
			g.FileSystems = append(g.FileSystems, r.Name)
		} else {
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: r.Group, FileSystems: []string{r.Name}})
		}
		r.Definition = d
	}
}

// Two groups use one device under different names. The new group does not mistake the old group's mount for its own,
// does not kill its users, and does not mount the device, even on a node where it is unused.
func TestOneDeviceUnderTwoNames(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	device := loopDevice(t, image(t, dir, "img"))
	alias := filepath.Join(dir, "by-id")
	check(t, os.Symlink(device, alias))
	old := fileSystem("old", device, filepath.Join(dir, "old"), "ext4", "")
	young := fileSystem("young", alias, filepath.Join(dir, "young"), "ext4", "")
	young.Group = "other"
	ofGroups(&old, &young)
	x := started(t, old)
	unmountAtEnd(t, young)
	user := holder(t, old.FileSystem.MountPoint, false)
	if res := x.Probe(t.Context(), young); res.Status != executor.Stopped || !strings.Contains(res.Detail, "file system old of group rg has mounted it") {
		t.Errorf("probe: %+v", res)
	}
	if res := x.Start(t.Context(), young); res.Err == nil || res.Status != executor.Stopped || mounted(t, young) {
		t.Errorf("start beside it: %+v", res)
	}
	if res := x.Stop(t.Context(), young); res.Err != nil || res.Status != executor.Stopped {
		t.Errorf("stop: %+v", res)
	}
	if !mounted(t, old) || user.Process.Signal(syscall.Signal(0)) != nil {
		t.Error("the stop of one has ended the other")
	}
	check(t, syscall.Kill(-user.Process.Pid, syscall.SIGKILL))
	_ = user.Wait()
	if res := x.Stop(t.Context(), old); res.Err != nil {
		t.Errorf("%+v", res)
	}
	if res := x.Start(t.Context(), young); res.Err == nil || !strings.Contains(res.Detail, "two groups cannot share a device") || mounted(t, young) {
		t.Errorf("start where nobody has it: %+v", res)
	}
	started(t, old)
	check(t, unix.Unmount(old.FileSystem.MountPoint, 0))

	// Within one group this is valid, because btrfs subvolumes are mounted this way.
	young.Group = old.Group
	ofGroups(&old, &young)
	started(t, old)
	started(t, young)
	if res := x.Stop(t.Context(), young); res.Err != nil || mounted(t, young) || !mounted(t, old) {
		t.Errorf("stop of one of two: %+v", res)
	}
	if res := x.Stop(t.Context(), old); res.Err != nil || mounted(t, old) {
		t.Errorf("stop of the other: %+v", res)
	}
}

// A container has the file system below an overlay, and no mount table shows the device any more. The kernel still writes to it.
func TestDeviceInUseByKernelIsNotReportedStopped(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	r := fileSystem("fs", loopDevice(t, image(t, dir, "img")), filepath.Join(dir, "mnt"), "ext4", "")
	x := started(t, r)
	point := r.FileSystem.MountPoint
	for _, d := range []string{"lower", "upper", "work", "merged"} {
		check(t, os.Mkdir(filepath.Join(point, d), 0o755))
	}
	outside := filepath.Join(dir, "merged")
	check(t, os.Mkdir(outside, 0o755))
	container := exec.Command("/bin/sh", "-ec", `mount -t overlay -o "lowerdir=$1/lower,upperdir=$1/upper,workdir=$1/work" overlay "$2"
umount "$1"; echo ready; read x`, "sh", point, outside)
	container.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	in, err := container.StdinPipe()
	check(t, err)
	out, err := container.StdoutPipe()
	check(t, err)
	check(t, container.Start())
	t.Cleanup(func() { _ = container.Process.Kill(); _ = container.Wait() })
	if _, err = bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Skip("no overlay can be mounted here")
	}
	if res := x.Stop(t.Context(), r); res.Status != executor.Unknown || !errors.Is(res.Err, executor.ErrStuck) {
		t.Errorf("stop: %+v", res)
	}
	check(t, in.Close())
	_ = container.Wait()
	started(t, r)
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Errorf("stop afterwards: %+v", res)
	}
}

// A node's state directory may be anywhere: a file system that would hide it is not mounted.
func TestMountOverDaemonFilesIsRefused(t *testing.T) {
	r := tmpfs(t)
	check(t, os.MkdirAll(filepath.Join(r.FileSystem.MountPoint, "raft"), 0o755))
	holdOpen(t, filepath.Join(r.FileSystem.MountPoint, "raft"))
	if res := newFS(t).Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Detail, "it would hide") || mounted(t, r) {
		t.Errorf("%+v", res)
	}
}

// Other users' applications must be able to reach a newly created mount point, whatever the daemon's umask.
func TestCreatedMountPointIsAccessibleToAll(t *testing.T) {
	before := unix.Umask(0o077)
	t.Cleanup(func() { unix.Umask(before) })
	point := filepath.Join(t.TempDir(), "a/b")
	check(t, safepath.MkdirAll(point, 0o755))
	for _, p := range []string{point, filepath.Dir(point)} {
		if info, err := os.Stat(p); err != nil || info.Mode().Perm() != 0o755 {
			t.Errorf("%s: %v, %v", p, info.Mode(), err)
		}
	}
}
