package diskprobe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "serve" {
		Serve(os.Stdin, os.Stdout)
		return
	}
	os.Exit(m.Run())
}

// A kernel stands in for sysfs, device-mapper and the disks. The logical volume dm-1 is on the multipath map dm-0, whose
// paths are sda and sdb. sdc is a plain disk. test/vm/multipath.sh has the real ones.
type kernel struct {
	*Prober
	t *testing.T

	mu            sync.Mutex
	status, table string
	answers       map[string]error // by "operation path"; errHang never returns
	calls         []string
}

var (
	errHang           = errors.New("it hangs")
	volume, plainDisk = unix.Mkdev(253, 1), unix.Mkdev(8, 32)
)

// statusOf returns the status of a map with one path in each of two groups.
func statusOf(first, second string) string {
	return fmt.Sprintf("2 0 0 0 2 1 A 0 1 2 8:0 %s 0 0 1 E 0 1 2 8:16 %s 0 0 1 ", first, second)
}

func withKernel(t *testing.T, test func(k *kernel)) {
	synctest.Test(t, func(t *testing.T) {
		k := &kernel{t: t, status: statusOf("A", "A"), table: "1 queue_if_no_path 0 2 1", answers: map[string]error{}}
		k.Prober = &Prober{sys: t.TempDir(), call: k.answer,
			pathOf: func(n uint64, _ ...string) string { return k.layerOf(n).name() },
			mapper: func(_ uint64, table bool) (string, error) {
				k.mu.Lock()
				defer k.mu.Unlock()
				return map[bool]string{false: k.status, true: k.table}[table], nil
			}}
		k.write("dev/block/.made", "")
		for name, number := range map[string]string{"sda": "8:0", "sdb": "8:16", "sdc": "8:32", "dm-0": "253:0", "dm-1": "253:1"} {
			for file, text := range map[string]string{"dev": number, "stat": "1 0 0 0 1", "inflight": "0 0", "mq/0": "", "queue/iostats": "1"} {
				k.write(name+"/"+file, text)
			}
			if err := os.Symlink("../../"+name, filepath.Join(k.sys, "dev/block", number)); err != nil {
				t.Fatal(err)
			}
		}
		for file, text := range map[string]string{"dm-0/dm/uuid": "mpath-36001", "dm-0/dm/name": "mpatha", "dm-1/dm/uuid": "LVM-x", "dm-1/dm/name": "vg-lv",
			"dm-1/slaves/dm-0/dev": "253:0"} {
			k.write(file, text)
		}
		test(k)
	})
}

func (k *kernel) write(file, text string) {
	path := filepath.Join(k.sys, file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text+"\n"), 0o644)); err != nil {
		k.t.Error(err)
	}
}

func (k *kernel) answer(op operation, path string) error {
	k.mu.Lock()
	call := strings.TrimSpace(string(op) + " " + path)
	k.calls = append(k.calls, call)
	err := k.answers[call]
	k.mu.Unlock()
	if errors.Is(err, errHang) {
		<-k.t.Context().Done()
	}
	return err
}

func (k *kernel) tenSeconds() context.Context {
	ctx, cancel := context.WithTimeout(k.t.Context(), 10*time.Second)
	k.t.Cleanup(cancel)
	return ctx
}

// soon changes a file in the middle of a test.
func (k *kernel) soon(file, text string) {
	time.AfterFunc(4321*time.Millisecond, func() { k.write(file, text) })
}

func TestAnswers(t *testing.T) {
	const answers, silent, fails, untested = executor.DiskAnswers, executor.DiskSilent, executor.DiskFails, executor.DiskUntested
	reading := func(err error) func(*kernel) { return func(k *kernel) { k.answers["read /dev/sdc"] = err } }
	for name, c := range map[string]struct {
		device  uint64
		prepare func(k *kernel)
		want    executor.DiskAnswer
		disk    string
		lost    int
	}{
		"healthy":       {plainDisk, func(*kernel) {}, answers, "/dev/sdc", 0},
		"hangs":         {plainDisk, reading(errHang), silent, "/dev/sdc", 0},
		"errors":        {plainDisk, reading(unix.EIO), fails, "/dev/sdc", 0},
		"reserved":      {plainDisk, reading(unix.EBADE), answers, "/dev/sdc", 0},
		"not permitted": {plainDisk, reading(unix.EPERM), untested, "/dev/sdc", 0},
		"busy":          {plainDisk, func(k *kernel) { reading(errHang)(k); k.soon("sdc/stat", "1 0 0 0 2") }, answers, "/dev/sdc", 0},
		"writes hang":   {plainDisk, func(k *kernel) { k.write("sdc/inflight", "0 3"); k.soon("sdc/stat", "2 0 0 0 1") }, silent, "/dev/sdc", 0},
		"slow writes":   {plainDisk, func(k *kernel) { k.write("sdc/inflight", "0 3"); k.soon("sdc/stat", "1 0 0 0 2") }, answers, "/dev/sdc", 0},
		"frozen":        {plainDisk, func(k *kernel) { k.answers["enter /data"] = errHang }, silent, "/dev/sdc", 0},
		"busy root":     {plainDisk, func(k *kernel) { k.answers["enter /data"] = errHang; k.soon("sdc/stat", "1 0 0 0 2") }, answers, "/dev/sdc", 0},
		"helper stands": {plainDisk, func(k *kernel) { reading(errHang)(k); k.answers["ping"] = errHang }, untested, "/dev/sdc", 0},
		"both paths":    {volume, func(*kernel) {}, answers, "/dev/mapper/mpatha", 0},
		"failed path":   {volume, func(k *kernel) { k.status = statusOf("F", "A") }, answers, "/dev/mapper/mpatha", 1},
		"hanging path":  {volume, func(k *kernel) { k.answers["read /dev/sda"] = errHang }, answers, "/dev/mapper/mpatha", 0},
		"hanging paths": {volume, func(k *kernel) { k.answers["read /dev/sda"], k.answers["read /dev/sdb"] = errHang, unix.EIO }, silent, "/dev/mapper/mpatha", 0},
		"queues":        {volume, func(k *kernel) { k.status = statusOf("F", "F") }, silent, "/dev/mapper/mpatha", 2},
		"gave up":       {volume, func(k *kernel) { k.status, k.table = statusOf("F", "F"), "0 0 2 1" }, fails, "/dev/mapper/mpatha", 2},
		"strange map":   {volume, func(k *kernel) { k.status = "2 0 0 0 2 1 A 0 1" }, untested, "/dev/mapper/mpatha", 0},
		"suspended":     {volume, func(k *kernel) { k.write("dm-1/dm/suspended", "1") }, silent, "/dev/mapper/vg-lv", 0},
		"snapshot":      {volume, func(k *kernel) { k.write("dm-1/dm/suspended", "1"); k.soon("dm-1/dm/suspended", "0") }, answers, "/dev/mapper/mpatha", 0},
	} {
		t.Run(name, func(t *testing.T) {
			withKernel(t, func(k *kernel) {
				c.prepare(k)
				all := k.Test(k.tenSeconds(), Target{Devices: []uint64{c.device}, MountPoint: "/data"})
				if got := all[len(all)-1]; got.Answer != c.want || got.Disk != c.disk || got.LostPaths != c.lost {
					k.t.Errorf("%+v", all)
				}
				synctest.Wait()
				if slices.ContainsFunc(k.calls, func(call string) bool { return strings.Contains(call, "/dev/mapper") }) {
					k.t.Errorf("a device of device-mapper was opened: %q", k.calls)
				}
			})
		})
	}
}

func TestPathThatHasDisappearedIsLost(t *testing.T) {
	withKernel(t, func(k *kernel) {
		k.Test(k.tenSeconds(), Target{Devices: []uint64{volume}})
		k.status = "2 0 0 0 1 1 A 0 1 0 8:0 A 0"
		if got := k.Test(k.tenSeconds(), Target{Devices: []uint64{volume}})[0]; got.Paths != 2 || got.LostPaths != 1 {
			k.t.Errorf("%+v", got)
		}
	})
}

func TestDrainWaitsForQueuedWrites(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(k *kernel)
		drained bool
	}{
		"idle":          {func(*kernel) {}, true},
		"writes failed": {func(k *kernel) { k.answers["flush /dev/x"] = unix.EIO }, true},
		"in the cache":  {func(k *kernel) { k.answers["flush /dev/x"] = errHang }, false},
		"in the driver": {func(k *kernel) { k.write("dm-0/inflight", "0 1") }, false},
		"in the queue":  {func(k *kernel) { k.status = statusOf("F", "F") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withKernel(t, func(k *kernel) {
				c.prepare(k)
				if err := k.Drain(k.tenSeconds(), unix.Mkdev(253, 0), "/dev/x"); (err == nil) != c.drained {
					k.t.Errorf("the result is %v", err)
				}
			})
		})
	}
}

func TestHelperPassesErrorsOnAndIsStartedAgain(t *testing.T) {
	var started []*exec.Cmd
	UseHelper(func() (*exec.Cmd, error) {
		self, err := os.Executable()
		started = append(started, exec.Command(self, "serve"))
		return started[len(started)-1], err
	})
	defer helperCommand.Store(nil)
	var h helper
	if err := h.call(opRead, filepath.Join(t.TempDir(), "no\n such disk")); !errors.Is(err, unix.ENOENT) {
		t.Fatal(err)
	}
	if err := started[0].Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 1000 && len(started) == 1; i++ {
		_ = h.call(opPing, "") // it may still reach the old process
	}
	if err := h.call(opEnter, t.TempDir()); err != nil || len(started) != 2 {
		t.Errorf("%v, with %d processes", err, len(started))
	}
	h.abandon(h.current)
}

func TestFileSystemsAreTouchedAndFlushedByTheHelper(t *testing.T) {
	var child *exec.Cmd
	UseHelper(func() (*exec.Cmd, error) {
		self, err := os.Executable()
		child = exec.Command(self, "serve")
		return child, err
	})
	defer helperCommand.Store(nil)
	Touch([]string{t.TempDir()})
	if child == nil || !IsHelper(child.Process.Pid) || IsHelper(os.Getpid()) {
		t.Fatal("no helper has made the call")
	}
	defer func(was time.Duration) { replaceAfter = was }(replaceAfter)
	if err := Node.Sync(t.Context(), t.TempDir()); err != nil {
		t.Error(err)
	}
	if err := child.Process.Signal(unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	stopped := child
	var state unix.Siginfo
	if err := unix.Waitid(unix.P_PID, child.Process.Pid, &state, unix.WSTOPPED|unix.WNOWAIT, nil); err != nil {
		t.Fatal(err)
	}
	replaceAfter = 100 * time.Millisecond
	if err := shared.call(opPing, ""); !errors.Is(err, errHelperEnded) {
		t.Errorf("a ping of the stopped helper: %v", err)
	}
	replaceAfter = time.Minute
	if err := Node.Sync(t.Context(), t.TempDir()); err != nil {
		t.Error(err)
	}
	if child == stopped {
		t.Fatal("the stopped helper was not replaced")
	}
	shared.abandon(shared.current)
	UseHelper(func() (*exec.Cmd, error) { return nil, os.ErrNotExist })
	if err := Node.Sync(t.Context(), t.TempDir()); err != nil {
		t.Errorf("a release depends on the helper: %v", err)
	}
}

func TestDiskWithoutAFileInDevIsTestedThroughItsMount(t *testing.T) {
	withKernel(t, func(k *kernel) {
		k.pathOf = func(uint64, ...string) string { return "" }
		target := Target{Devices: []uint64{plainDisk}, MountPoint: "/data", Stays: true}
		if got := k.Test(k.tenSeconds(), target); len(got) != 1 || got[0].Answer != executor.DiskAnswers {
			t.Errorf("healthy: %+v", got)
		}
		k.answers["touch /data"] = errHang
		if got := k.Test(k.tenSeconds(), target); len(got) != 1 || got[0].Answer != executor.DiskSilent {
			t.Errorf("hanging: %+v", got)
		}
	})
}
