package linux

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
)

func fileSystem(name, device, point, fsType, options string) executor.Resource {
	return executor.Resource{Kind: executor.KindFileSystem, Name: name, Group: "rg", FileSystem: &cluster.FileSystem{Name: name,
		Device: device, MountPoint: point, Type: fsType, Options: options, StopTimeout: 20 * time.Second}}
}

func newFS(t *testing.T) *FileSystems {
	return NewFileSystem(FileSystemOptions{Runner: executortest.Runner(t, "")})
}

// image creates a file with an ext4 file system.
func image(t *testing.T, dir, name string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	f, err := os.Create(path)
	check(t, err)
	check(t, f.Truncate(4<<20))
	check(t, f.Close())
	tool(t, "mkfs.ext4", "-q", "-F", path)
	return path
}

// tool runs a program. Nothing needs unmounting, because the tests' mounts vanish with their mount namespace.
func tool(t *testing.T, name string, args ...string) {
	t.Helper()
	path, err := findTool(name)
	check(t, err)
	if out, err := exec.Command(path, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

func mounted(t *testing.T, r executor.Resource) bool {
	t.Helper()
	table, err := os.ReadFile("/proc/self/mounts")
	check(t, err)
	return strings.Contains(string(table), " "+r.FileSystem.MountPoint+" ")
}

func unmountAtEnd(t *testing.T, r executor.Resource) {
	t.Cleanup(func() {
		for unix.Unmount(r.FileSystem.MountPoint, unix.MNT_DETACH) == nil { //nolint:revive // until nothing is left
		}
	})
}

func TestFileSystemConformanceCatchesLiars(t *testing.T) {
	executortest.Mutants(t, "TestFileSystemConformance")
}

func TestFileSystemConformance(t *testing.T) {
	for name, make := range map[string]func(t *testing.T, dir string, n int) executor.Resource{
		"loop": func(t *testing.T, dir string, n int) executor.Resource {
			name := fmt.Sprint("fs", n)
			return fileSystem(name, image(t, dir, name), filepath.Join(dir, "mnt", name), "ext4", "loop,noatime")
		},
		"bind": func(t *testing.T, dir string, n int) executor.Resource {
			name := fmt.Sprint("fs", n)
			check(t, os.Mkdir(filepath.Join(dir, name), 0o755))
			return fileSystem(name, filepath.Join(dir, name), filepath.Join(dir, "mnt", name), "bind", "")
		},
		"tmpfs": func(_ *testing.T, dir string, n int) executor.Resource {
			name := fmt.Sprint("fs", n)
			return fileSystem(name, name, filepath.Join(dir, "mnt", "with blank "+name), "tmpfs", "size=1m")
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "loop" {
				needLoop(t)
			}
			executortest.Run(t, func(t *testing.T) executortest.Subject {
				dir := t.TempDir()
				return executortest.Subject{
					Executor: newFS(t),
					Resource: func(t *testing.T, n int) executor.Resource {
						r := make(t, dir, n)
						unmountAtEnd(t, r)
						return r
					},
					Present: func(t *testing.T, r executor.Resource) bool {
						p := r
						f := *r.FileSystem
						f.MountPoint = strings.ReplaceAll(f.MountPoint, " ", `\040`)
						p.FileSystem = &f
						return mounted(t, p)
					},
					Invalid: func(*testing.T) executor.Resource {
						return fileSystem("bad", filepath.Join(dir, "none"), "relative/point", "ext4", "")
					},
					Stubborn: func(t *testing.T) executor.Resource {
						r := make(t, dir, 7)
						r.FileSystem.StopTimeout = 2 * time.Second // its stop takes the whole timeout
						unmountAtEnd(t, r)
						if res := newFS(t).Start(t.Context(), r); res.Err != nil {
							t.Fatal(res)
						}
						holdOpen(t, r.FileSystem.MountPoint)
						return r
					},
				}
			})
		})
	}
}

// needLoop skips a test if loop devices are not permitted, as in a user namespace. CI permits them.
func needLoop(t *testing.T) {
	t.Helper()
	if err := unix.Access("/dev/loop-control", unix.W_OK); err != nil {
		t.Skip("no right to use loop devices: ", err)
	}
}

func started(t *testing.T, r executor.Resource) *FileSystems {
	t.Helper()
	x := newFS(t)
	unmountAtEnd(t, r)
	if res := x.Start(t.Context(), r); res.Err != nil || res.Status != executor.Running {
		t.Fatalf("start: %+v", res)
	}
	return x
}

func tmpfs(t *testing.T) executor.Resource {
	return fileSystem("fs", "none", filepath.Join(t.TempDir(), "mnt"), "tmpfs", "")
}

// holdOpen keeps a directory busy from this process, which the executor never kills.
func holdOpen(t *testing.T, dir string) {
	t.Helper()
	f, err := os.Open(dir)
	check(t, err)
	t.Cleanup(func() { _ = f.Close() })
}

// holder starts a process that holds the directory, and ignores SIGTERM if it is stubborn.
func holder(t *testing.T, dir string, stubborn bool) *exec.Cmd {
	t.Helper()
	script := "cd " + dir + "; "
	if stubborn {
		script += "trap '' TERM; "
	}
	cmd := exec.Command("/bin/sh", "-c", script+"echo ready; while :; do sleep 1000; done")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); _ = cmd.Wait() })
	_, err = bufio.NewReader(out).ReadString('\n')
	check(t, err)
	return cmd
}

func TestMountUsersAreKilledBeforeUnmount(t *testing.T) {
	for _, stubborn := range []bool{false, true} {
		r := tmpfs(t)
		if stubborn {
			r.FileSystem.StopTimeout = 6 * time.Second
		}
		x := started(t, r)
		cmd := holder(t, r.FileSystem.MountPoint, stubborn)
		file, err := os.Create(filepath.Join(r.FileSystem.MountPoint, "f"))
		check(t, err)
		check(t, file.Close())
		began := time.Now()
		if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil || mounted(t, r) {
			t.Fatalf("stop, holder stubborn %v: %+v", stubborn, res)
		}
		if took := time.Since(began); stubborn && took < r.FileSystem.StopTimeout {
			t.Errorf("the holder was killed after %v", took)
		}
		_ = cmd.Wait()
		ws := cmd.ProcessState.Sys().(syscall.WaitStatus)
		if want := map[bool]syscall.Signal{false: syscall.SIGTERM, true: syscall.SIGKILL}[stubborn]; ws.Signal() != want {
			t.Errorf("the holder ended by %v, wanted %v", ws.Signal(), want)
		}
	}
}

// While this process has the mount open, so do its forks until they execute their program. A fork mistaken for a user
// of the mount would get a signal, which could hit another file system's umount and make parallel stops fail.
func TestOwnForkIsNotCountedAsMountUser(t *testing.T) {
	r := tmpfs(t)
	x := newFS(t)
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res.Err)
	}
	fd, err := unix.Open(r.FileSystem.MountPoint, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			_ = exec.Command("/bin/true").Run()
		}
	}()
	own := 0
	for range 60 {
		users, err := blockdev.Users(mtab.Mount{Point: r.FileSystem.MountPoint})
		check(t, err)
		for _, u := range users {
			if u.PID == os.Getpid() {
				own++
			} else {
				t.Errorf("a process that was forked just now is a user of the mount: %s", u)
			}
		}
	}
	cancel()
	<-done
	check(t, unix.Close(fd))
	if own != 60 {
		t.Errorf("this process holds the mount, and was seen at %d of 60 looks", own)
	}
	if res := x.Stop(t.Context(), r); res.Err != nil {
		t.Error(res.Err)
	}
}

// An NFSv4 client with an open file keeps the file system busy although no process does. The kernel's server is faked
// here; make vm VM=nfs uses a real one.
func TestNFSClientsAreExpiredBeforeUnmount(t *testing.T) {
	r, server := tmpfs(t), t.TempDir()
	x := started(t, r)
	x.nfs = server
	mounts, err := mtab.Read("self")
	check(t, err)
	m := mounts[slices.IndexFunc(mounts, func(m mtab.Mount) bool { return m.Point == r.FileSystem.MountPoint })]
	for name, major := range map[string]uint32{"3": m.Major, "4": m.Major + 1} {
		check(t, os.MkdirAll(filepath.Join(server, "clients", name), 0o755))
		for file, text := range map[string]string{"ctl": "", "info": "clientid: 0x1\naddress: \"10.1.1.9:901\"\n",
			"states": fmt.Sprintf("- 0x01: { type: open, access: rw, deny: --, superblock: \"%02x:%02x:12\", filename: \"f\" }\n", major, m.Minor)} {
			check(t, os.WriteFile(filepath.Join(server, "clients", name, file), []byte(text), 0o600))
		}
	}
	f, err := os.Create(filepath.Join(r.FileSystem.MountPoint, "f"))
	check(t, err)
	ctl := func(client string) string {
		b, _ := os.ReadFile(filepath.Join(server, "clients", client, "ctl"))
		return string(b)
	}
	go func() {
		for ctl("3") == "" && t.Context().Err() == nil {
			runtime.Gosched()
		}
		_ = f.Close()
	}()
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Errorf("%+v", res)
	}
	if ctl("3") != "expire\n" || ctl("4") != "" {
		t.Errorf("the client of the file system was told %q, another one %q", ctl("3"), ctl("4"))
	}
}

func TestBusyMountIsNeverReportedAsStopped(t *testing.T) {
	r := tmpfs(t)
	x := started(t, r)
	f, err := os.Create(filepath.Join(r.FileSystem.MountPoint, "held by the daemon itself"))
	check(t, err)
	r.FileSystem.StopTimeout = 2 * time.Second
	res := x.Stop(t.Context(), r)
	if res.Err == nil || res.Status != executor.Running || !mounted(t, r) {
		t.Fatalf("stop of a busy mount: %+v", res)
	}
	if want := fmt.Sprintf("%d (%s, has open %s)", os.Getpid(), blockdev.CommandOf("self"), f.Name()); !strings.Contains(res.Detail, want) {
		t.Errorf("the holder %q is not named: %s", want, res.Detail)
	}
	check(t, f.Close())
	r.FileSystem.StopTimeout = 20 * time.Second
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Errorf("second stop: %+v", res)
	}
}

func TestMountInOtherNamespaceIsNotReportedStopped(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	r := fileSystem("fs", image(t, dir, "img"), filepath.Join(dir, "mnt"), "ext4", "loop")
	x := started(t, r)
	cmd := exec.Command("/bin/sh", "-c", "echo ready; read x")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	_, err = bufio.NewReader(out).ReadString('\n')
	check(t, err)
	if found := x.Retainers(t.Context(), r); len(found) != 1 || found[0].PID != cmd.Process.Pid {
		t.Errorf("the look before the stop finds %+v", found)
	}
	res := x.Stop(t.Context(), r)
	if res.Status != executor.Unknown || res.Err == nil || !strings.Contains(res.Detail, fmt.Sprintf("process %d", cmd.Process.Pid)) {
		t.Errorf("stop while another namespace has the mount: %+v", res)
	}
	check(t, in.Close())
	_ = cmd.Wait()
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Errorf("stop afterwards: %+v", res)
	}
}

// Holdfast's own look at an application may be slow, and must not refuse a move meanwhile.
func TestPrivateViewRetainsNoFileSystem(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	r := fileSystem("fs", image(t, dir, "img"), filepath.Join(dir, "mnt"), "ext4", "loop")
	x := started(t, r)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := sandbox.RunInView(ctx, sandbox.Program{Command: []string{"/bin/sh", "-c", "sleep 600 & exec sleep 600"}})
		ended <- err
	}()
	defer func() { cancel(); <-ended }()
	waitUntil(t, "the keeper and both programs are in the view", func() bool {
		pids, _ := proc.System.PIDs()
		return len(slices.DeleteFunc(pids, func(pid int) bool {
			mounts, _ := mtab.Read(strconv.Itoa(pid))
			return mtab.On(r.FileSystem.MountPoint, mounts) == nil || !sandbox.IsInView(pid)
		})) == 3
	})
	if found := x.Retainers(t.Context(), r); len(found) != 0 {
		t.Errorf("the look before the stop finds %+v", found)
	}
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Errorf("stop beside a view: %+v", res)
	}
}

func TestFsckCorrectsOrRefuses(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	small := fileSystem("small", image(t, dir, "small"), filepath.Join(dir, "mnt1"), "", "loop")
	tool(t, "debugfs", "-w", "-R", "ssv free_blocks_count 5", small.FileSystem.Device)
	tool(t, "debugfs", "-w", "-R", "ssv state 2", small.FileSystem.Device)
	unmountAtEnd(t, small)
	x := newFS(t)
	if res := x.Start(t.Context(), small); res.Err != nil || !strings.Contains(res.Detail, "fsck corrected") {
		t.Errorf("start of a file system with a small fault: %+v", res)
	}
	if res := x.Stop(t.Context(), small); res.Err != nil {
		t.Error(res)
	}

	bad := fileSystem("bad", image(t, dir, "bad"), filepath.Join(dir, "mnt2"), "ext4", "loop")
	tool(t, "debugfs", "-w", "-R", "clri <2>", bad.FileSystem.Device) // the root directory
	tool(t, "debugfs", "-w", "-R", "ssv state 2", bad.FileSystem.Device)
	unmountAtEnd(t, bad)
	if res := x.Start(t.Context(), bad); res.Err == nil || res.Status != executor.Stopped || !strings.Contains(res.Detail, "run fsck by hand") {
		t.Errorf("start of a file system with a grave fault: %+v", res)
	}
	bad.FileSystem.Check = "none"
	if res := x.Start(t.Context(), bad); res.Err == nil || res.Status != executor.Stopped || !strings.Contains(res.Detail, "mount file system bad") {
		t.Errorf("start without a check: %+v", res)
	}
}

func TestProbeSeesMoreThanTheMountPoint(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	r := fileSystem("fs", image(t, dir, "img"), filepath.Join(dir, "mnt"), "ext4", "loop")
	x := started(t, r)
	expect := func(want executor.Status, detail string) {
		t.Helper()
		if res := x.Probe(t.Context(), r); res.Status != want || !strings.Contains(res.Detail, detail) {
			t.Errorf("%+v, wanted %s and %q", res, want, detail)
		}
	}
	check(t, unix.Mount("none", r.FileSystem.MountPoint, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	expect(executor.Degraded, "read-only")
	check(t, unix.Mount("none", r.FileSystem.MountPoint, "", unix.MS_REMOUNT, ""))
	expect(executor.Running, "")
	check(t, unix.Mount("cover", r.FileSystem.MountPoint, "tmpfs", 0, ""))
	expect(executor.Running, "cover is mounted over it")
	if res := x.Monitor(t.Context(), r, 0); res.Status != executor.Degraded || x.Start(t.Context(), r).Err == nil {
		t.Errorf("a covered mount is not shown, or given to an application: %+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped || mounted(t, r) {
		t.Errorf("stop of a covered mount: %+v", res)
	}

	// The device is mounted somewhere else.
	other := fileSystem("fs", r.FileSystem.Device, filepath.Join(dir, "other"), "ext4", "loop")
	started(t, other)
	expect(executor.Degraded, "instead of")
	if res := x.Start(t.Context(), r); res.Err == nil {
		t.Errorf("start of a file system that is mounted elsewhere: %+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Err != nil || mounted(t, other) {
		t.Errorf("stop of a file system that is mounted elsewhere: %+v", res)
	}

	// Something else is mounted on the mount point.
	check(t, unix.Mount("foreign", r.FileSystem.MountPoint, "tmpfs", 0, ""))
	expect(executor.Stopped, "foreign is mounted")
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Detail, "foreign is mounted") {
		t.Errorf("start on an occupied point: %+v", res)
	}
	check(t, unix.Unmount(r.FileSystem.MountPoint, 0))
}

func TestMissingDevice(t *testing.T) {
	x := newFS(t)
	r := fileSystem("fs", "/dev/none-of-that-name", filepath.Join(t.TempDir(), "mnt"), "ext4", "")
	if res := x.Probe(t.Context(), r); res.Status != executor.Stopped {
		t.Errorf("probe: %+v", res)
	}
	if res := x.Start(t.Context(), r); res.Err == nil || res.Status != executor.Stopped || !strings.Contains(res.Detail, "no such file") {
		t.Errorf("start: %+v", res)
	}
	r.FileSystem.Device = "UUID=00000000-dead-beef"
	if err := x.Validate(t.Context(), r); err == nil || !strings.Contains(err.Error(), "UUID=00000000-dead-beef") {
		t.Errorf("validate: %v", err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("released"))
	ok := tmpfs(t)
	if res := x.Start(ctx, ok); res.Err == nil || mounted(t, ok) {
		t.Errorf("start under an ended context: %+v", res)
	}
}

func TestMountTable(t *testing.T) {
	text := `22 28 0:20 / /proc rw,relatime shared:5 - proc proc rw
36 35 98:0 /mnt1 /mnt\040two rw,noatime master:1 - ext3 /dev/root rw,errors=continue
40 35 0:44 / /empty rw - tmpfs  rw,size=4k
`
	got, err := mtab.Parse(text)
	if err != nil || len(got) != 3 {
		t.Fatal(got, err)
	}
	if m := got[1]; m.Point != "/mnt two" || m.Root != "/mnt1" || m.Major != 98 || m.Source != "/dev/root" || m.SuperOptions != "rw,errors=continue" {
		t.Errorf("%+v", m)
	}
	if m := got[2]; m.Source != "" || m.SuperOptions != "rw,size=4k" {
		t.Errorf("%+v", m)
	}
	for _, bad := range []string{"x\n", "1 2 3 4 5 6 - a b\n", "1 2 3 / / rw - t s o\n", "\n"} {
		if _, err := mtab.Parse(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

// deadServer mounts a network file system on which every access blocks.
func deadServer(t *testing.T, device, fsType, point string) executor.Resource {
	t.Helper()
	fuse, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skip("no FUSE here to play a server that does not answer: ", err)
	}
	t.Cleanup(func() { _ = unix.Close(fuse) })
	r := fileSystem("share", device, point, fsType, "")
	r.FileSystem.StopTimeout = 4 * time.Second // the orderly unmount uses up half of that
	check(t, os.MkdirAll(point, 0o755))
	check(t, unix.Mount(device, point, "fuse."+fsType, 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", fuse)))
	unmountAtEnd(t, r)
	return r
}

// A dead server does not block a release. A network file system on which every access blocks is detached in time.
func TestDeadServerDoesNotBlockRelease(t *testing.T) {
	for fsType, device := range map[string]string{"glusterfs": "server:/share", "cifs": "//server/share"} {
		r := deadServer(t, device, fsType, filepath.Join(t.TempDir(), "mnt"))
		user := exec.Command("/bin/ls", r.FileSystem.MountPoint)
		check(t, user.Start())
		waitUntil(t, "ls waits for the server", func() bool { return hangsAt(r.FileSystem.MountPoint) })
		x := newFS(t)
		if res := x.Probe(t.Context(), r); res.Status != executor.Running {
			t.Fatalf("probe: %+v", res)
		}
		if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
			t.Fatalf("stop: %+v", res)
		}
		if user.Wait() == nil {
			t.Error("who waited for the server got an answer")
		}
	}
}

// A lazy unmount also detaches nested mounts, so a local file system would appear stopped while processes write to it.
func TestLocalFileSystemInsideDeadNetworkMount(t *testing.T) {
	point := filepath.Join(t.TempDir(), "mnt")
	inside := filepath.Join(point, "in") // as the table shows it; nothing can be mounted through a server that does not answer
	check(t, os.MkdirAll(inside, 0o755))
	check(t, unix.Mount("none", inside, "tmpfs", 0, ""))
	t.Cleanup(func() { _ = unix.Unmount(inside, unix.MNT_DETACH) })
	r := deadServer(t, "server:/share", "glusterfs", point)
	res := newFS(t).Stop(t.Context(), r)
	if res.Status != executor.Running || res.Err == nil || !mounted(t, r) {
		t.Errorf("stop: %+v", res)
	}
}

func TestKernelTypeNamesMatchDefinition(t *testing.T) {
	for _, c := range []struct {
		want, have string
		same       bool
	}{{"nfs", "nfs4", true}, {"nfs", "nfs", true}, {"nfs4", "nfs", false}, {"glusterfs", "fuse.glusterfs", true}, {"", "cifs", true}, {"cifs", "nfs", false}} {
		if sameType(c.want, c.have) != c.same {
			t.Errorf("%s and %s", c.want, c.have)
		}
	}
}
