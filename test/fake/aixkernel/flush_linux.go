package aixkernel

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

const childEnv = "HOLDFAST_TEST_AIXKERNEL"

// Run runs f in a process that cannot flush directories. It re-executes the test binary for this one test, because a
// filter cannot be removed and children inherit it.
func Run(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	if os.Getenv(childEnv) == t.Name() {
		if err := refuse(); err != nil {
			t.Fatal(err)
		}
		if err := flush(t.TempDir()); !errors.Is(err, unix.EINVAL) {
			t.Fatalf("a directory was flushed: %v", err)
		}
		f(t)
		return
	}
	if os.Geteuid() != 0 {
		t.Skip("the filter takes root")
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", fmt.Sprintf("-test.cpu=%d", runtime.GOMAXPROCS(0)),
		fmt.Sprintf("-test.short=%t", testing.Short()), "-test.timeout=5m")
	cmd.Env = append(os.Environ(), childEnv+"="+t.Name())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("where no directory can be flushed: %v\n%s", err, out)
	}
}

func flush(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// notification and answer are struct seccomp_notif and seccomp_notif_resp of linux/seccomp.h.
type notification struct {
	id         uint64
	pid, flags uint32
	nr         int32
	arch       uint32
	ip         uint64
	args       [6]uint64
}

type answer struct {
	id    uint64
	val   int64
	errno int32
	flags uint32
}

// refuse routes each fsync of this process, its threads and its children to this process for an answer.
func refuse() error {
	load := func(code uint16, k uint32) unix.SockFilter { return unix.SockFilter{Code: code, K: k} }
	program := []unix.SockFilter{
		load(unix.BPF_LD|unix.BPF_W|unix.BPF_ABS, 0), // the system call number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 0, Jf: 1},
		load(unix.BPF_RET|unix.BPF_K, unix.SECCOMP_RET_USER_NOTIF),
		load(unix.BPF_RET|unix.BPF_K, unix.SECCOMP_RET_ALLOW),
	}
	prog := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("prepare the filter: %w", err)
	}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
		unix.SECCOMP_FILTER_FLAG_NEW_LISTENER|unix.SECCOMP_FILTER_FLAG_TSYNC|unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH, uintptr(unsafe.Pointer(&prog)))
	if errno != 0 {
		return fmt.Errorf("set the filter: %w", errno)
	}
	go serve(fd)
	return nil
}

// serve answers for as long as the process runs.
func serve(listener uintptr) {
	for {
		var n notification
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n))); errno != 0 {
			if errno == unix.EINTR || errno == unix.ENOENT { // ENOENT: the caller is gone
				continue
			}
			panic("the filter cannot be served: " + errno.Error())
		}
		a := answer{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		if info, err := os.Stat(fmt.Sprintf("/proc/%d/fd/%d", n.pid, n.args[0])); err == nil && !info.Mode().IsRegular() {
			a = answer{id: n.id, errno: -int32(unix.EINVAL)}
		}
		_, _, _ = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&a)))
	}
}
