package linux

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// loopDisk creates a disk: a loop device over a file with a file system.
func loopDisk(t *testing.T, dir, name string) executor.Resource {
	t.Helper()
	out, err := exec.Command("losetup", "--find", "--show", image(t, dir, name+".img")).Output()
	check(t, err)
	device := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", device).Run() })
	return executor.Resource{Kind: executor.KindRawDisk, Name: name, Group: "rg",
		Disk: &cluster.RawDisk{Name: name, Device: device, Owner: "4711", Group: "4712", Permissions: "0640"}}
}

func rawDisks(t *testing.T) (*RawDisks, string) {
	t.Helper()
	needLoop(t)
	dir := t.TempDir()
	return NewRawDisk(RawDiskOptions{Dir: filepath.Join(dir, "raw"), StopTimeout: 2 * time.Second}), dir
}

func TestRawDiskConformanceCatchesLiars(t *testing.T) {
	needLoop(t)
	executortest.Mutants(t, "TestRawDiskConformance")
}

func TestRawDiskConformance(t *testing.T) {
	needLoop(t)
	executortest.Run(t, func(t *testing.T) executortest.Subject {
		x, dir := rawDisks(t)
		return executortest.Subject{Executor: x,
			Resource: func(t *testing.T, n int) executor.Resource { return loopDisk(t, dir, fmt.Sprint("disk", n)) },
			Present:  func(_ *testing.T, r executor.Resource) bool { _, err := os.Lstat(x.path(r)); return err == nil },
			Invalid: func(t *testing.T) executor.Resource {
				r := loopDisk(t, dir, "bad")
				r.Disk.Device = "/dev/disk/by-id/none"
				return r
			},
			Stubborn: func(t *testing.T) executor.Resource {
				r := loopDisk(t, dir, "mounted")
				if res := x.Start(t.Context(), r); res.Err != nil {
					t.Fatal(res)
				}
				mountDisk(t, r, dir)
				return r
			},
			Blind: func(t *testing.T) executor.Resource {
				check(t, os.WriteFile(x.dir, nil, 0o600))
				return loopDisk(t, dir, "hidden")
			}}
	})
}

func mountDisk(t *testing.T, r executor.Resource, dir string) string {
	t.Helper()
	point := filepath.Join(dir, "mnt")
	check(t, os.MkdirAll(point, 0o755))
	tool(t, "mount", r.Disk.Device, point)
	t.Cleanup(func() { _ = unix.Unmount(point, unix.MNT_DETACH) })
	return point
}

// writer starts a process that opens the path and reports that it has.
func writer(t *testing.T, path, how string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", "trap '' TERM; exec 3"+how+`"$0"; echo; while :; do sleep 1; done`, path)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	_, err = out.Read(make([]byte, 1))
	check(t, err)
	return cmd
}

func TestRawDiskHasItsOwner(t *testing.T) {
	x, dir := rawDisks(t)
	r := loopDisk(t, dir, "d")
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res)
	}
	var st, disk unix.Stat_t
	check(t, unix.Stat(x.path(r), &st))
	check(t, unix.Stat(r.Disk.Device, &disk))
	if st.Uid != 4711 || st.Gid != 4712 || st.Mode != unix.S_IFBLK|0o640 || st.Rdev != disk.Rdev {
		t.Errorf("the device is %+v", st)
	}
}

// A release kills the disk's writers, under whatever name they opened it, and leaves readers alone. The disk is never
// reported as stopped while it has a writer.
func TestRawDiskReleaseKillsWriters(t *testing.T) {
	x, dir := rawDisks(t)
	r := loopDisk(t, dir, "d")
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res)
	}
	reader := writer(t, r.Disk.Device, "<")
	own, other := writer(t, x.path(r), "<>"), writer(t, r.Disk.Device, "<>")
	check(t, os.Remove(x.path(r))) // by hand, so the writers remain
	if res := x.Probe(t.Context(), r); res.Status != executor.Degraded || !strings.Contains(res.Detail, fmt.Sprint(own.Process.Pid)) {
		t.Errorf("a disk to which somebody writes: %+v", res)
	}
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "has open for writing") {
		t.Errorf("a disk to which a stranger writes is given away: %+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Fatalf("stop: %+v", res)
	}
	for _, w := range []*exec.Cmd{own, other} {
		if err := w.Wait(); err == nil {
			t.Error("a writer ended by itself")
		}
	}
	if err := reader.Process.Signal(unix.Signal(0)); err != nil {
		t.Errorf("the reader: %v", err)
	}
}

// A disk that the kernel uses is not given to an application, and the error names its user.
func TestRawDiskInUse(t *testing.T) {
	x, dir := rawDisks(t)
	r := loopDisk(t, dir, "d")
	point := mountDisk(t, r, dir)
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "it is mounted on "+point) {
		t.Errorf("start: %+v", res)
	}
	if _, err := os.Lstat(x.path(r)); err == nil {
		t.Error("the device was made")
	}
	check(t, unix.Unmount(point, 0))
	fd, err := unix.Open(r.Disk.Device, unix.O_RDONLY|unix.O_EXCL|unix.O_CLOEXEC, 0) // as a device on top of it would
	check(t, err)
	defer unix.Close(fd)
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "the kernel or a process has it open exclusively") {
		t.Errorf("start: %+v", res)
	}
}
