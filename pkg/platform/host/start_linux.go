package host

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// On Linux, os/exec uses vfork. The calling thread then sleeps until the kernel has read the program from disk, while
// the Go runtime considers that thread to be running. The next garbage collection waits for it, with all other
// goroutines stopped. A single monitor that starts during a stall would therefore freeze the daemon, and the node would
// lose its lease.
//
// start uses a plain fork, as os/exec does on AIX and for user namespaces. The parent continues immediately and learns
// of the exec through a pipe. The new process is a direct child of the daemon, in the same cgroup and with the same
// attributes as with os/exec.

// A launch holds everything that the child needs. It is prepared before the fork, because the child can neither
// allocate nor grow its stack.
type launch struct {
	path, dir       *byte
	argv, env       []*byte
	files           [4]uintptr // become 0, 1, 2 and errorPipe
	lastFile        uintptr    // the highest descriptor that may be open, for kernels without close_range
	setsid, setpgid bool
	usualPriority   bool // set the nice value to 0
	clone           cloneArgs
	openFiles       *unix.Rlimit // nil: as in this process

	mask, allSignals uint64
	action, standard [4]uint64 // the kernel's struct sigaction; the handler comes first
	errno            uint64
}

// errorPipe is the descriptor on which the child reports why it cannot execute the program.
const errorPipe = 3

// cloneArgs is struct clone_args of clone(2).
type cloneArgs struct {
	flags, pidfd, childTID, parentTID, exitSignal, stack, stackSize, tls, setTID, setTIDSize, cgroup uint64
}

func start(ctx context.Context, cmd *exec.Cmd, favoured bool) error {
	if cmd.Err != nil {
		return cmd.Err
	}
	pid, err := forkAndWait(ctx, cmd, favoured)
	if err != nil {
		return &os.PathError{Op: "fork/exec", Path: cmd.Path, Err: err}
	}
	cmd.Process, err = os.FindProcess(pid)
	return err
}

// forking lets one fork run at a time, as the kernel would. Each keeps a processor of the runtime for milliseconds, so
// hundreds that are ready to run would delay the goroutines of the lease for seconds.
var forking sync.Mutex

func forkAndWait(ctx context.Context, cmd *exec.Cmd, favoured bool) (int, error) {
	l, err := prepare(cmd)
	if err != nil {
		return 0, err
	}
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
		return 0, err
	}
	defer unix.Close(pipe[0])
	l.files[errorPipe] = uintptr(pipe[1])
	forking.Lock()
	runtime.LockOSThread() // the signal mask and the nice value belong to the thread
	l.usualPriority = !favoured && favour() > 0
	pid, errno := l.fork()
	runtime.UnlockOSThread()
	forking.Unlock()
	runtime.KeepAlive(cmd) // its files
	_ = unix.Close(pipe[1])
	if errno != 0 {
		return 0, errno
	}
	if err := awaitExec(ctx, pipe[0]); err != nil {
		for {
			if _, waitErr := unix.Wait4(int(pid), nil, 0, nil); waitErr != unix.EINTR {
				return 0, err
			}
		}
	}
	return int(pid), nil
}

// awaitExec returns the error that the child reports, or nil once the exec has closed the pipe or ctx is done.
func awaitExec(ctx context.Context, pipe int) error {
	const pace = 50 // ms
	for {
		if n, _ := unix.Poll([]unix.PollFd{{Fd: int32(pipe), Events: unix.POLLIN}}, pace); n > 0 {
			break
		}
		if ctx.Err() != nil {
			return nil
		}
	}
	var report [8]byte
	if n, _ := unix.Read(pipe, report[:]); n == len(report) {
		return syscall.Errno(binary.NativeEndian.Uint64(report[:]))
	}
	return nil
}

func prepare(cmd *exec.Cmd) (*launch, error) {
	l := &launch{allSignals: ^uint64(0), openFiles: childFileLimit(), lastFile: lastFile()}
	if cmd.SysProcAttr != nil {
		a := *cmd.SysProcAttr
		l.setsid, l.setpgid = a.Setsid, a.Setpgid
		if a.UseCgroupFD {
			l.clone = cloneArgs{flags: unix.CLONE_INTO_CGROUP, exitSignal: uint64(unix.SIGCHLD), cgroup: uint64(a.CgroupFD)}
		}
		a.Setsid, a.Setpgid, a.UseCgroupFD, a.CgroupFD = false, false, false, 0
		if !reflect.ValueOf(a).IsZero() {
			return nil, fmt.Errorf("the attributes of the process: %w", errors.ErrUnsupported)
		}
	}
	if len(cmd.ExtraFiles) > 0 {
		return nil, fmt.Errorf("extra files: %w", errors.ErrUnsupported)
	}
	var errs [7]error
	l.path, errs[0] = syscall.BytePtrFromString(cmd.Path)
	l.dir, errs[1] = syscall.BytePtrFromString(cmd.Dir)
	l.argv, errs[2] = syscall.SlicePtrFromStrings(cmd.Args)
	l.env, errs[3] = syscall.SlicePtrFromStrings(cmd.Environ())
	l.files[0], errs[4] = descriptor(cmd.Stdin)
	l.files[1], errs[5] = descriptor(cmd.Stdout)
	l.files[2], errs[6] = descriptor(cmd.Stderr)
	if slices.ContainsFunc(cmd.Env, func(v string) bool { return strings.ContainsRune(v, 0) }) {
		return nil, errors.New("an environment variable contains NUL") // Environ would drop it
	}
	return l, cmp.Or(errs[:]...)
}

// descriptor returns the descriptor of a standard stream, which is an io.Reader or an io.Writer.
func descriptor[S any](stream S) (uintptr, error) {
	switch f := any(stream).(type) {
	case *os.File:
		return f.Fd(), nil
	case nil:
		null, err := devNull()
		return null.Fd(), err
	}
	return 0, fmt.Errorf("a stream that is not a file: %w", errors.ErrUnsupported)
}

var devNull = sync.OnceValues(func() (*os.File, error) { return os.OpenFile(os.DevNull, os.O_RDWR, 0) })

// childFileLimit returns the open file limit with which this process started. Go raises the limit to one below the hard
// limit, and restores the old value only for children of os/exec, so the first start queries such a child.
var childFileLimit = sync.OnceValue(func() *unix.Rlimit {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil || l.Cur != l.Max-1 {
		return nil
	}
	ask := exec.Command("/bin/sh", "-c", "ulimit -Sn")
	ask.Env = []string{}
	out, _ := ask.Output()
	if n, err := strconv.ParseUint(string(bytes.TrimSpace(out)), 10, 64); err == nil {
		l.Cur = n
	} else {
		l.Cur = min(l.Cur, 1024) // what select(2) can handle, and the default of systemd
	}
	return &l
})

var hasCloseRange = sync.OnceValue(func() bool { return unix.CloseRange(1<<31, 1<<31, 0) == nil })

// lastFile returns 0 if the kernel has close_range (Linux 5.9).
func lastFile() uintptr {
	if hasCloseRange() {
		return 0
	}
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := bytes.Cut(status, []byte("\nFDSize:"))
	value, _, _ := bytes.Cut(rest, []byte("\n"))
	size, _ := strconv.Atoi(string(bytes.TrimSpace(value)))
	return uintptr(max(2*size, 1024)) // the table may grow before the fork
}

// fork returns in the parent only. Signals are blocked meanwhile, so that no handler of Go runs in the child.
//
//go:nosplit
//go:norace
func (l *launch) fork() (pid uintptr, errno syscall.Errno) {
	_, _, errno = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&l.allSignals)),
		uintptr(unsafe.Pointer(&l.mask)), 8, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	switch {
	case l.clone.flags != 0:
		pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE3, uintptr(unsafe.Pointer(&l.clone)), unsafe.Sizeof(l.clone), 0, 0, 0, 0)
	case runtime.GOARCH == "s390x": // the stack comes before the flags
		pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, 0, uintptr(unix.SIGCHLD), 0, 0, 0, 0)
	default:
		pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	}
	if errno == 0 && pid == 0 {
		l.errno = uint64(l.exec())
		_, _, _ = syscall.RawSyscall6(unix.SYS_WRITE, l.files[errorPipe], uintptr(unsafe.Pointer(&l.errno)), 8, 0, 0, 0)
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 127, 0, 0, 0, 0, 0)
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&l.mask)), 0, 8, 0, 0)
	return pid, errno
}

// exec runs in the child, which has one thread and a copy of a runtime that does not work. It may call nothing but
// RawSyscall6, and store no pointer. It returns only if it fails.
//
//go:nosplit
//go:norace
//go:nocheckptr
func (l *launch) exec() (errno syscall.Errno) {
	// Move the files out of the way first, because one may hold another's target number.
	for i := range l.files {
		var moved uintptr
		if moved, _, errno = syscall.RawSyscall6(unix.SYS_FCNTL, l.files[i], unix.F_DUPFD_CLOEXEC, errorPipe+1, 0, 0, 0); errno != 0 {
			return errno
		}
		l.files[i] = moved
	}
	for i := range l.files {
		var flags uintptr
		if i == errorPipe {
			flags = unix.O_CLOEXEC
		}
		if _, _, errno = syscall.RawSyscall6(unix.SYS_DUP3, l.files[i], uintptr(i), flags, 0, 0, 0); errno != 0 {
			return errno
		}
	}
	l.files[errorPipe] = errorPipe
	// A child that waits for a disk must not keep the daemon's connections, locks and pipes open.
	if l.lastFile == 0 {
		_, _, _ = syscall.RawSyscall6(unix.SYS_CLOSE_RANGE, errorPipe+1, uintptr(^uint32(0)), 0, 0, 0, 0)
	}
	for fd := uintptr(errorPipe + 1); fd <= l.lastFile; fd++ {
		_, _, _ = syscall.RawSyscall6(unix.SYS_CLOSE, fd, 0, 0, 0, 0, 0)
	}
	if l.setsid {
		_, _, errno = syscall.RawSyscall6(unix.SYS_SETSID, 0, 0, 0, 0, 0, 0)
	} else if l.setpgid {
		_, _, errno = syscall.RawSyscall6(unix.SYS_SETPGID, 0, 0, 0, 0, 0, 0)
	}
	if errno != 0 {
		return errno
	}
	const ignored = 1 // SIG_IGN, which a program inherits
	for signal := uintptr(1); signal <= 64; signal++ {
		_, _, errno = syscall.RawSyscall6(unix.SYS_RT_SIGACTION, signal, 0, uintptr(unsafe.Pointer(&l.action)), 8, 0, 0)
		if errno == 0 && *(*uintptr)(unsafe.Pointer(&l.action)) > ignored {
			_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGACTION, signal, uintptr(unsafe.Pointer(&l.standard)), 0, 8, 0, 0)
		}
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&l.mask)), 0, 8, 0, 0)
	if l.openFiles != nil {
		_, _, _ = syscall.RawSyscall6(unix.SYS_PRLIMIT64, 0, unix.RLIMIT_NOFILE, uintptr(unsafe.Pointer(l.openFiles)), 0, 0, 0)
	}
	if *l.dir != 0 {
		if _, _, errno = syscall.RawSyscall6(unix.SYS_CHDIR, uintptr(unsafe.Pointer(l.dir)), 0, 0, 0, 0, 0); errno != 0 {
			return errno
		}
	}
	if l.usualPriority {
		_, _, _ = syscall.RawSyscall6(unix.SYS_SETPRIORITY, unix.PRIO_PROCESS, 0, 0, 0, 0, 0) // lowering needs no privilege
	}
	_, _, errno = syscall.RawSyscall6(unix.SYS_EXECVE, uintptr(unsafe.Pointer(l.path)), uintptr(unsafe.Pointer(&l.argv[0])),
		uintptr(unsafe.Pointer(&l.env[0])), 0, 0, 0)
	return errno
}
