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
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// On Linux, os/exec uses vfork. The calling thread then sleeps until the kernel has read the program from disk, while
// the Go runtime considers that thread to be running. The next garbage collection waits for it, with all other
// goroutines stopped. A single monitor that starts during a stall would therefore freeze the daemon, and the node would
// lose its lease.
//
// start makes the process itself, in a way that leaves the runtime free; see clone. The new process is a direct child of
// the daemon, in the same cgroup and with the same attributes as with os/exec.

// A launch holds everything that the child needs. It is prepared before the fork, because the child can neither
// allocate nor grow its stack.
type launch struct {
	path, dir       *byte
	argv, env       []*byte
	files           [4]uintptr // become 0, 1, 2 and errorPipe
	lastFile        uintptr    // the highest descriptor that may be open, for kernels without close_range
	setsid, setpgid bool
	usualPriority   bool // set the nice value to 0
	intoCgroup      bool
	args            cloneArgs
	openFiles       *unix.Rlimit // nil: as in this process

	mask, allSignals uint64
	action, standard [4]uint64 // the kernel's struct sigaction; the handler comes first
	errno            uint64
	pid              atomic.Int32 // the kernel sets it as soon as the child exists
	stack            childStack
}

// errorPipe is the descriptor on which the child reports why it cannot execute the program.
const errorPipe = 3

// cloneArgs is struct clone_args of clone(2).
type cloneArgs struct {
	flags, pidfd, childTID, parentTID, exitSignal, stack, stackSize, tls, setTID, setTIDSize, cgroup uint64
}

// A ThreadSetup gives the calling thread what a child shall inherit from it. undo takes that back, and reports whether it
// could. If not, or after an error, the thread ends.
type ThreadSetup func() (undo func() bool, err error)

// StartWith is like Start, but first runs setup on the thread that makes the process.
func StartWith(ctx context.Context, cmd *exec.Cmd, setup ThreadSetup) error {
	if why := forbidden.Load(); why != nil {
		return *why
	}
	return startFrom(ctx, cmd, false, setup)
}

func start(ctx context.Context, cmd *exec.Cmd, favoured bool) error {
	return startFrom(ctx, cmd, favoured, func() (func() bool, error) { return func() bool { return true }, nil })
}

func startFrom(ctx context.Context, cmd *exec.Cmd, favoured bool, setup ThreadSetup) error {
	if cmd.Err != nil {
		return cmd.Err
	}
	pid, err := forkAndWait(ctx, cmd, favoured, setup)
	if err != nil {
		return &os.PathError{Op: "fork/exec", Path: cmd.Path, Err: err}
	}
	cmd.Process, err = os.FindProcess(pid)
	return err
}

// forkAndWait returns once the child has executed its program or has failed to, or when it exists and ctx is done.
func forkAndWait(ctx context.Context, cmd *exec.Cmd, favoured bool, setup ThreadSetup) (int, error) {
	l, err := prepare(cmd)
	if err != nil {
		return 0, err
	}
	defer runtime.KeepAlive(cmd) // its files
	loaded := make(chan error, 1)
	go func() { // its thread may sleep for as long as a disk stalls
		// The signal mask and the nice value belong to the thread too. One that stays locked exits with the goroutine (the
		// main thread is parked for ever instead), and the runtime makes new threads from one that is never changed.
		runtime.LockOSThread()
		undo, err := setup()
		if err == nil {
			if err = l.run(favoured); undo() {
				runtime.UnlockOSThread()
			}
		}
		loaded <- err
	}()
	for {
		select {
		case err := <-loaded:
			pid := int(l.pid.Load())
			for err != nil && pid != 0 {
				if _, waitErr := unix.Wait4(pid, nil, 0, nil); waitErr != unix.EINTR {
					break
				}
			}
			return pid, err
		case <-time.After(50 * time.Millisecond):
			if pid := l.pid.Load(); pid != 0 && ctx.Err() != nil {
				return int(pid), nil
			}
		}
	}
}

// run makes the child, and returns the error that it reports, or nil once its exec has closed the pipe.
func (l *launch) run(favoured bool) error {
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
		return err
	}
	defer unix.Close(pipe[0])
	l.files[errorPipe] = uintptr(pipe[1])
	l.usualPriority = !favoured && favour() > 0
	errno := l.fork()
	_ = unix.Close(pipe[1])
	if errno != 0 {
		return errno
	}
	var report [8]byte
	for {
		if n, err := unix.Read(pipe[0], report[:]); n == len(report) {
			return syscall.Errno(binary.NativeEndian.Uint64(report[:]))
		} else if err != unix.EINTR {
			return nil
		}
	}
}

func prepare(cmd *exec.Cmd) (*launch, error) {
	l := &launch{allSignals: ^uint64(0), openFiles: childFileLimit(), lastFile: lastFile()}
	if cmd.SysProcAttr != nil {
		a := *cmd.SysProcAttr
		l.setsid, l.setpgid = a.Setsid, a.Setpgid
		l.intoCgroup, l.args.cgroup = a.UseCgroupFD, uint64(a.CgroupFD)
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

// fork makes the child. Signals are blocked meanwhile, so that no handler of Go runs in it.
func (l *launch) fork() syscall.Errno {
	_, _, errno := syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&l.allSignals)),
		uintptr(unsafe.Pointer(&l.mask)), 8, 0, 0)
	if errno != 0 {
		return errno
	}
	// l is on the heap, where nothing moves, and clone keeps it alive.
	const flags = sharing | unix.CLONE_PARENT_SETTID
	pid := uintptr(unsafe.Pointer(&l.pid))
	base, size := l.stack.bounds()
	switch {
	case l.intoCgroup:
		l.args.flags, l.args.exitSignal, l.args.parentTID = flags|unix.CLONE_INTO_CGROUP, uint64(unix.SIGCHLD), uint64(pid)
		l.args.stack, l.args.stackSize = uint64(base), uint64(size)
		errno = clone(unix.SYS_CLONE3, uintptr(unsafe.Pointer(&l.args)), unsafe.Sizeof(l.args), 0, l)
	case runtime.GOARCH == "s390x": // the stack comes before the flags
		errno = clone(unix.SYS_CLONE, base+size, flags|uintptr(unix.SIGCHLD), pid, l)
	default:
		errno = clone(unix.SYS_CLONE, flags|uintptr(unix.SIGCHLD), base+size, pid, l)
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&l.mask)), 0, 8, 0, 0)
	return errno
}

// runChild is all that the child does. It does not return.
//
//go:nosplit
//go:norace
//go:nocheckptr
func runChild(l *launch) {
	l.errno = uint64(l.exec())
	_, _, _ = syscall.RawSyscall6(unix.SYS_WRITE, l.files[errorPipe], uintptr(unsafe.Pointer(&l.errno)), 8, 0, 0, 0)
	_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 127, 0, 0, 0, 0, 0)
}

// exec runs in the child, of which the runtime knows nothing. It may call nothing but RawSyscall6, write to nothing
// but l, and store no pointer. It returns only if it fails.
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
