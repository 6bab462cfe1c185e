package sandbox

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// The keeper is the first process in a view. It makes the view, starts the program, and takes the view apart when the
// program ends, when the caller gives up or dies, or when the machine unmounts a file system.

const keeperName, ownProgram = "holdfast-view", "/proc/self/exe"

// An order comes on the keeper's standard input, which is a socket.
type order struct {
	Program
	Niceness  int
	OldKernel bool
}

// A verdict says how a view has ended.
type verdict struct {
	Exited, Hindered, Unmounted bool
	Status                      int
	NoView, Failure             string
}

// Each program that can ask for a view can keep one, so the two are always of one version.
func init() { //nolint:gochecknoinits // it must work before any main, also before that of a test
	if len(os.Args) == 0 || os.Args[0] != keeperName {
		return
	}
	if len(os.Args) == 1 {
		_ = json.NewEncoder(os.Stdin).Encode(verdict{NoView: enter().Error()}) // the caller may have gone
	} else if table, err := strconv.Atoi(os.Args[1]); err == nil && len(os.Args) == 3 && os.Args[2] != namespaceOf(os.Getpid()) {
		runAsKeeper(table, os.Stdin)
	}
	syscall.Exit(0)
}

// enter starts this program anew in a mount namespace, because a running one can only move a single thread there. The
// arguments are the descriptor of the machine's mount table, and the machine's namespace. It returns only if it fails.
func enter() error {
	const favoured = -10
	runtime.LockOSThread()
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, favoured) // a release may wait for the keeper; a refusal only slows that
	outside := namespaceOf(os.Getpid())
	table, err := unix.Open("/proc/self/mountinfo", unix.O_RDONLY, 0)
	if err == nil {
		err = unix.Unshare(unix.CLONE_NEWNS)
	}
	if err == nil { // so that no later mount brings a way to write
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	}
	if err == nil {
		err = syscall.Exec(ownProgram, []string{keeperName, strconv.Itoa(table), outside}, os.Environ())
	}
	return fmt.Errorf("a mount namespace: %w", err)
}

func runAsKeeper(table int, line *os.File) {
	var o order
	own := namespaceOf(os.Getpid())
	if json.NewEncoder(line).Encode(verdict{}) != nil || json.NewDecoder(line).Decode(&o) != nil {
		return
	}
	unix.CloseOnExec(table)
	_ = os.WriteFile("/proc/self/comm", []byte(keeperName), 0) // only for people
	const protection = "/proc/self/oom_score_adj"
	if text, _ := os.ReadFile(protection); bytes.HasPrefix(text, []byte("-")) {
		_ = os.WriteFile(protection, []byte("0"), 0) // the program must not inherit the daemon's; a refusal does no harm
	}
	v := keep(o, table, line)
	if _, err := unix.Wait4(-1, nil, unix.WNOHANG|unix.WALL, nil); !v.Exited || !errors.Is(err, unix.ECHILD) {
		killAllIn(own)
	}
	// A process that waits for a dead disk outlives its kill. It must not keep all other file systems with it.
	_ = unix.Unmount("/", unix.MNT_DETACH) // a user namespace forbids it, but has no disks to give up
	_ = json.NewEncoder(line).Encode(v)    // the caller may have gone
}

func keep(o order, table int, line io.Reader) verdict {
	mounts, err := mtab.Read("self")
	if err != nil {
		return verdict{NoView: err.Error()}
	}
	ends, signals := make(chan verdict, 4), make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM, unix.SIGINT, unix.SIGHUP)
	go func() { ends <- awaitUnmount(table, mounts) }()
	go func() {
		_, _ = io.Copy(io.Discard, line) // an error also means that the caller has gone
		ends <- verdict{Failure: "it was cancelled"}
	}()
	go func() {
		if err := makeReadOnly(mounts, o.OldKernel); err != nil {
			ends <- verdict{NoView: err.Error()}
		} else {
			ends <- runProgram(o, &scratch{machine: mounts, devices: o.Privileged})
		}
	}()
	select {
	case v := <-ends:
		return v
	case s := <-signals:
		return verdict{Failure: "signal: " + s.String()}
	}
}

// runProgram restricts one thread, from which the program inherits that. The other threads keep their rights.
func runProgram(o order, s *scratch) verdict {
	runtime.LockOSThread()
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, o.Niceness) // of this thread; to lower it is always allowed
	err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
	if err == nil && !o.Privileged {
		err = dropRights()
	}
	if err != nil {
		return verdict{NoView: err.Error()}
	}
	if o.OldKernel || intercept(s.answer) != nil {
		s.hindered.Store(true)
	}
	// No directory is set: Go would hold up the thread that answers, while the new process waits for an answer to its chdir.
	cmd := exec.Command(o.Command[0], o.Command[1:]...) //nolint:gosec,noctx // the caller has checked it, and the keeper ends it
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env, cmd.SysProcAttr = bytes.NewReader(o.Input), os.Stdout, os.Stderr, append([]string{}, o.Environment...), o.attributes()
	cmd.SysProcAttr.Pdeathsig, cmd.WaitDelay = unix.SIGKILL, endLimit
	if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		return verdict{Failure: err.Error()}
	}
	return verdict{Exited: true, Status: cmd.ProcessState.ExitCode(), Hindered: s.hindered.Load()}
}

// dropRights takes from root's programs the rights to leave the view, and to change the machine in other ways than by files.
func dropRights() error {
	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	err := unix.Capget(&header, &sets[0])
	if sets[0].Inheritable, sets[1].Inheritable = 0, 0; err == nil {
		err = unix.Capset(&header, &sets[0])
	}
	for _, right := range []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_SYS_MODULE, unix.CAP_SYS_RAWIO, unix.CAP_SYS_BOOT, unix.CAP_SYS_TIME,
		unix.CAP_NET_ADMIN, unix.CAP_MKNOD, unix.CAP_LINUX_IMMUTABLE} {
		if err == nil {
			err = unix.Prctl(unix.PR_CAPBSET_DROP, right, 0, 0, 0)
		}
	}
	if err != nil {
		return fmt.Errorf("drop capabilities: %w", err)
	}
	return nil
}
