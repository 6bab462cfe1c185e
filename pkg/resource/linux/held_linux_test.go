package linux

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	fake "github.com/holdfast-ha/holdfast/test/fake/lvm"
)

func expect(t *testing.T, what string, res executor.Result, want executor.Status) {
	t.Helper()
	if res.Status != want || res.Err != nil {
		t.Fatalf("%s: %+v, wanted %s", what, res, want)
	}
}

func expectStrayed(t *testing.T, x executor.Tracker, r executor.Resource, want string) {
	t.Helper()
	if got := strings.Join(x.Strayed(t.Context(), r), "; "); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("it reports %q, wanted %q", got, want)
	}
}

func relink(t *testing.T, target, link string) {
	t.Helper()
	_ = os.Remove(link)
	check(t, os.Symlink(target, link))
}

// mountsBelow lists the kernel's mounts in a directory.
func mountsBelow(t *testing.T, dir string) []mtab.Mount {
	t.Helper()
	return slices.DeleteFunc(must(mtab.Read("self")), func(m mtab.Mount) bool { return !mtab.Below(m.Point, dir) })
}

// scratch returns a directory in which nothing stays mounted after the test.
func scratch(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() {
		for _, m := range slices.Backward(mountsBelow(t, dir)) {
			_ = unix.Unmount(m.Point, unix.MNT_DETACH)
		}
	})
	return dir
}

// linkedFileSystem returns a file system whose device is a link (dir/device) and whose mount point contains a link
// (dir/way). other is a second such device.
func linkedFileSystem(t *testing.T, dir, kind string) (r executor.Resource, other string) {
	t.Helper()
	r = fileSystem("fs", dir+"/device", dir+"/way/mnt", "ext4", "")
	r.FileSystem.StopTimeout = 20 * time.Second
	var devices []string
	for _, name := range []string{"first", "second"} {
		switch kind {
		case "disk":
			devices = append(devices, loopDevice(t, image(t, dir, name)))
		case "image":
			devices, r.FileSystem.Options = append(devices, image(t, dir, name)), "loop"
		case "bind":
			devices, r.FileSystem.Type = append(devices, dir+"/"+name), "bind"
			check(t, os.Mkdir(dir+"/"+name, 0o755))
		}
	}
	check(t, errors.Join(os.Mkdir(dir+"/a", 0o755), os.Mkdir(dir+"/b", 0o755)))
	relink(t, devices[0], dir+"/device")
	relink(t, "a", dir+"/way")
	return r, devices[1]
}

func TestFileSystemIsReleasedAfterItsNameHasMoved(t *testing.T) {
	needLoop(t)
	for name, move := range map[string]func(t *testing.T, dir, other string){
		"device moves":      func(t *testing.T, dir, other string) { relink(t, other, dir+"/device") },
		"device vanishes":   func(t *testing.T, dir, _ string) { check(t, os.Remove(dir+"/device")) },
		"path moves":        func(t *testing.T, dir, _ string) { relink(t, "b", dir+"/way") },
		"path vanishes":     func(t *testing.T, dir, _ string) { check(t, os.Remove(dir+"/way")) },
		"directory renamed": func(t *testing.T, dir, _ string) { check(t, os.Rename(dir+"/a", dir+"/c")) },
		"covered": func(t *testing.T, dir, _ string) {
			check(t, unix.Mount("cover", dir+"/a/mnt", "tmpfs", unix.MS_RDONLY, ""))
		},
	} {
		for _, kind := range []string{"disk", "image", "bind"} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				dir := scratch(t)
				r, other := linkedFileSystem(t, dir, kind)
				x := started(t, r)
				expectStrayed(t, x, r, "")
				move(t, dir, other)
				x = NewFileSystem(FileSystemOptions{Runner: x.run}) // the daemon was restarted
				expect(t, "probe", x.Probe(t.Context(), r), executor.Running)
				if res := x.Monitor(t.Context(), r, 0); res.Err != nil || res.Status == executor.Stopped {
					t.Errorf("the monitor would disturb the group: %+v", res)
				}
				expectStrayed(t, x, r, dir)
				expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
				if left := mountsBelow(t, dir); len(left) > 0 {
					t.Errorf("still mounted: %+v", left)
				}
				expectStrayed(t, x, r, "")
			})
		}
	}
}

func TestMountByOlderDaemonIsRecognised(t *testing.T) {
	needLoop(t)
	for _, movedBefore := range []bool{false, true} {
		dir := scratch(t)
		r, other := linkedFileSystem(t, dir, "disk")
		started(t, r)
		x, ctx := newFS(t), t.Context() // it has no records
		if movedBefore {
			relink(t, other, dir+"/device")
			expect(t, "probe without the log's word", x.Probe(ctx, r), executor.Stopped)
			ctx = executor.WithTenure(ctx, executor.Inherited)
		}
		expect(t, "probe", x.Probe(ctx, r), executor.Running)
		relink(t, other, dir+"/device")
		expectStrayed(t, x, r, other)
		expect(t, "stop", x.Stop(ctx, r), executor.Stopped)
		if left := mountsBelow(t, dir); len(left) > 0 {
			t.Errorf("still mounted: %+v", left)
		}
		tool(t, "mount", loopDevice(t, image(t, dir, "stranger")), dir+"/a/mnt")
		expect(t, "probe of a stranger's mount", x.Probe(ctx, r), executor.Stopped)
	}
}

func TestStaleMountRecordDoesNotMislead(t *testing.T) {
	needLoop(t)
	t.Run("after a boot", func(t *testing.T) {
		dir, state := scratch(t), t.TempDir()
		r, other := linkedFileSystem(t, dir, "disk")
		inBoot := func(id string) *FileSystems {
			run := must(executor.NewRunner(executor.RunnerOptions{Dir: state, Node: "n1", BootID: id}))
			t.Cleanup(run.Close)
			return NewFileSystem(FileSystemOptions{Runner: run})
		}
		expect(t, "start", inBoot("1").Start(t.Context(), r), executor.Running)
		relink(t, other, dir+"/device") // the disks have other numbers in the next boot
		expect(t, "probe", inBoot("2").Probe(t.Context(), r), executor.Stopped)
	})
	t.Run("when another disk has got the number", func(t *testing.T) {
		dir := scratch(t)
		r, _ := linkedFileSystem(t, dir, "image")
		x := started(t, r)
		tool(t, "umount", dir+"/a/mnt")
		tool(t, "mount", "-o", "loop", dir+"/second", dir+"/b")
		expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
		if len(mountsBelow(t, dir+"/b")) != 1 {
			t.Error("a stranger's file system was unmounted")
		}
	})
}

// The kernel shows this mount with a different type from the definition's.
func TestMountWithUnexpectedTypeIsReleased(t *testing.T) {
	dir := scratch(t)
	check(t, os.Mkdir(dir+"/source", 0o755))
	r := fileSystem("fs", dir+"/source", dir+"/mnt", "none", "rbind")
	x := newFS(t)
	x.Start(t.Context(), r)
	if len(mountsBelow(t, dir)) != 1 {
		t.Fatal("nothing was mounted: this test shows nothing")
	}
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	if left := mountsBelow(t, dir); len(left) > 0 {
		t.Errorf("still mounted: %+v", left)
	}
}

func TestLazilyUnmountedFileSystemIsNotReleasedWhileInUse(t *testing.T) {
	needLoop(t)
	dir := scratch(t)
	r, _ := linkedFileSystem(t, dir, "disk")
	x := started(t, r)
	own := must(os.Open(dir + "/a/mnt")) // this process is never killed
	defer own.Close()
	user := holder(t, dir+"/a/mnt", false)
	check(t, unix.Unmount(dir+"/a/mnt", unix.MNT_DETACH))
	expect(t, "monitor", x.Monitor(t.Context(), r, 0), executor.Stopped)
	r.FileSystem.StopTimeout = time.Second
	for try := range 2 {
		if res := x.Stop(t.Context(), r); res.Status == executor.Stopped || res.Err == nil {
			t.Fatalf("stop %d: %+v", try, res)
		}
	}
	check(t, own.Close())
	r.FileSystem.StopTimeout = 20 * time.Second
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	if user.Wait() == nil {
		t.Error("its user was not ended")
	}
}

func TestHiddenFileSystemIsNotReleasedByItsPath(t *testing.T) {
	dir := scratch(t)
	r := fileSystem("fs", "none", dir+"/a/mnt", "tmpfs", "")
	x := started(t, r)
	check(t, unix.Mount("cover", dir+"/a", "tmpfs", 0, ""))
	expect(t, "probe", x.Probe(t.Context(), r), executor.Running)
	expectStrayed(t, x, r, "hides")
	if res := x.Stop(t.Context(), r); res.Status != executor.Running || !strings.Contains(res.Detail, "run: umount "+dir+"/a") {
		t.Errorf("stop: %+v", res)
	}
	check(t, unix.Unmount(dir+"/a", 0))
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
}

func TestStopReleasesKernelUsersOfFiles(t *testing.T) {
	needLoop(t)
	for name, use := range map[string]func(t *testing.T, in, outside string){
		"mounted image": func(t *testing.T, in, outside string) {
			tool(t, "mount", "-o", "loop", image(t, in, "img"), outside)
			holder(t, outside, false)
		},
		"open loop device over a deleted file": func(t *testing.T, in, _ string) {
			device := must(exec.Command("losetup", "--find", "--show", image(t, in, "img")).Output())
			check(t, os.Remove(in+"/img"))
			user := exec.Command("sleep", "1000")
			file := must(os.Open(strings.TrimSpace(string(device))))
			defer file.Close()
			user.Stdin = file
			check(t, user.Start())
			t.Cleanup(func() { _ = user.Process.Kill(); _ = user.Wait() })
		},
		"swap file": func(t *testing.T, in, _ string) {
			check(t, os.WriteFile(in+"/swap", make([]byte, 1<<20), 0o600))
			tool(t, "mkswap", in+"/swap")
			if out, err := exec.Command("swapon", in+"/swap").CombinedOutput(); err != nil {
				t.Skipf("no swap here: %s", out)
			}
			t.Cleanup(func() { _ = exec.Command("swapoff", in+"/swap").Run() })
		},
		"overlay": func(t *testing.T, in, outside string) {
			check(t, errors.Join(os.Mkdir(in+"/1", 0o755), os.Mkdir(in+"/2", 0o755)))
			check(t, unix.Mount("overlay", outside, "overlay", 0, "lowerdir="+in+"/1:"+in+"/2"))
		},
		"socket": func(t *testing.T, in, _ string) {
			file := os.NewFile(uintptr(must(unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))), "socket")
			defer file.Close()
			check(t, unix.Bind(int(file.Fd()), &unix.SockaddrUnix{Name: in + "/s"}))
			user := exec.Command("sleep", "1000")
			user.Stdin = file
			check(t, user.Start())
			t.Cleanup(func() { _ = user.Process.Kill(); _ = user.Wait() })
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := scratch(t)
			check(t, errors.Join(os.WriteFile(dir+"/disk", nil, 0o600), os.Truncate(dir+"/disk", 32<<20), os.Mkdir(dir+"/outside", 0o755)))
			tool(t, "mkfs.ext4", "-q", "-b", "4096", dir+"/disk")
			device := loopDevice(t, dir+"/disk")
			r := fileSystem("fs", device, dir+"/m", "ext4", "")
			r.FileSystem.StopTimeout = 20 * time.Second
			x := started(t, r)
			use(t, dir+"/m", dir+"/outside")
			expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
			if err, left := blockdev.Claim(t.Context(), device), mountsBelow(t, dir); err != nil || len(left) > 0 {
				t.Errorf("the disk: %v; still mounted: %+v", err, left)
			}
		})
	}
}

func TestRawDiskIsReleasedAfterItsNameHasMoved(t *testing.T) {
	x, dir := rawDisks(t)
	r, other := loopDisk(t, dir, "d"), loopDisk(t, dir, "copy")
	disk := r.Disk.Device
	r.Disk.Device = dir + "/by-id"
	relink(t, disk, r.Disk.Device)
	expect(t, "start", x.Start(t.Context(), r), executor.Running)
	w := writer(t, x.path(r), "<>")
	check(t, os.Remove(r.Disk.Device))
	expect(t, "probe without a name", x.Probe(t.Context(), r), executor.Running)
	expectStrayed(t, x, r, "cannot be found")
	relink(t, other.Disk.Device, r.Disk.Device)
	expect(t, "probe", x.Probe(t.Context(), r), executor.Running)
	expectStrayed(t, x, r, "now leads to")
	check(t, os.Remove(x.path(r)))
	expect(t, "probe without the application's device", x.Probe(t.Context(), r), executor.Degraded)
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	if w.Wait() == nil {
		t.Error("the writer was not ended")
	}
	expectStrayed(t, x, r, "")
}

func TestExportIsReleasedAfterItsPathHasMoved(t *testing.T) {
	x, _ := newExports(t)
	dir := t.TempDir()
	r, other := export(t, dir, 1, "10.1.1.0/24"), export(t, dir, 2)
	relink(t, r.Export.Directory, dir+"/link")
	r.Export.Directory = dir + "/link"
	expect(t, "start", x.Start(t.Context(), r), executor.Running)
	expectStrayed(t, x, r, "")
	relink(t, other.Export.Directory, dir+"/link")
	expect(t, "probe", x.Probe(t.Context(), r), executor.Running)
	expectStrayed(t, x, r, other.Export.Directory)
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	if left := etab(t); left != "" {
		t.Errorf("still exported: %s", left)
	}
}

// The emulator has no vgrename, so the test simulates it: the names change on the disks and in the kernel, and the
// UUIDs stay.
func TestVolumeGroupIsReleasedAfterItWasRenamed(t *testing.T) {
	h, r := lvmHosts(t, 1)[0], lvmGroup(3)
	h.starts(r)
	h.change(func(w *fake.World) {
		w.Shared.Groups["new-name"] = w.Shared.Groups["data"]
		delete(w.Shared.Groups, "data")
		for id, n := range maps.Clone(w.Run.Active) {
			volume := strings.TrimPrefix(id, "data/")
			delete(w.Run.Active, id)
			w.Run.Active["new-name/"+volume] = n
			check(t, os.WriteFile(fmt.Sprintf("%s/block/dm-%d/dm/name", h.cfg.Sys(), n), []byte(mapperName("new-name", volume)), 0o644))
		}
	})
	expect(t, "monitor", h.x.Monitor(t.Context(), r, 0), executor.Running)
	expectStrayed(t, h.x, r, "renamed to new-name")
	h.stops(r)
	if left := h.active("new-name"); len(left) > 0 {
		t.Errorf("still active: %v", left)
	}
}

func TestMountIsCheckedAgainstOptionsAtStart(t *testing.T) {
	r := tmpfs(t)
	r.FileSystem.Options = "ro"
	x := started(t, r)
	r.FileSystem.Options = "rw"
	expect(t, "monitor", x.Monitor(t.Context(), r, 0), executor.Running)
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	expect(t, "start", x.Start(t.Context(), r), executor.Running)
	check(t, os.WriteFile(r.FileSystem.MountPoint+"/f", nil, 0o600))
}
