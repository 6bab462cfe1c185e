package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

const (
	// maxTries bounds how often a program is run anew because the machine has unmounted a file system.
	maxTries = 5
	// endLimit is how long a view may take to end.
	endLimit = time.Second
)

// oldKernel makes a view do without what came with Linux 5.7 and 5.12. Only tests set it.
var oldKernel bool

// RunInView is like Run, but fails with ErrNone where there is no view.
func RunInView(ctx context.Context, p Program) (Result, error) {
	for range maxTries {
		var out, errs bounded
		v, err := runKeeper(ctx, p, &out, &errs)
		switch {
		case v.Exited:
			r := Result{Status: v.Status, Output: out.text.String(), Errors: errs.text.String()}
			r.Hindered = v.Hindered && strings.Contains(strings.ToLower(r.Output+r.Errors), unix.EROFS.Error())
			return r, nil
		case ctx.Err() != nil:
			return Result{}, context.Cause(ctx)
		case err != nil:
			return Result{}, fmt.Errorf("make a private view: %w", err)
		case v.NoView != "":
			return Result{}, fmt.Errorf("%w (%s)", ErrNone, v.NoView)
		case !v.Unmounted:
			return Result{}, errors.New(v.Failure)
		}
	}
	return Result{}, errors.New("file systems were unmounted each time that it ran")
}

// runKeeper starts this very program as the keeper of one view.
func runKeeper(ctx context.Context, p Program, out, errs *bounded) (v verdict, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return v, err
	}
	_ = unix.SetNonblock(pair[0], true)                                                        // it cannot fail, and gives the file deadlines
	line, theirs := os.NewFile(uintptr(pair[0]), "line"), os.NewFile(uintptr(pair[1]), "line") //nolint:gosec // descriptors
	defer line.Close()
	stdout, outRead, err := pipeInto(out)
	defer outRead()
	stderr, errsRead, other := pipeInto(errs)
	defer errsRead()
	cmd := &exec.Cmd{Path: ownProgram, Args: []string{keeperName}, Env: []string{"GOMAXPROCS=2"}, Dir: "/",
		Stdin: theirs, Stdout: stdout, Stderr: stderr, SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}
	if err = cmp.Or(err, other); err == nil {
		err = host.StartFavoured(ctx, cmd)
	}
	if _, _, _ = theirs.Close(), stdout.Close(), stderr.Close(); errors.Is(err, os.ErrNotExist) { // there is no /proc
		return verdict{NoView: err.Error()}, nil
	} else if err != nil {
		return v, err
	}
	defer func() {
		_ = cmd.Process.Kill()         // it has usually ended
		go func() { _ = cmd.Wait() }() // it may wait for a disk
	}()
	defer context.AfterFunc(ctx, func() {
		_ = line.SetDeadline(time.Now().Add(endLimit)) // the line may be closed by now
		if raw, err := line.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_WR) }) //nolint:gosec // a descriptor
		}
	})()
	return converse(line, cmd.Process.Pid, order{p, niceness(), oldKernel}), nil
}

// converse gives the keeper its order once it is in its namespace, and waits for the verdict.
func converse(line io.ReadWriter, keeper int, o order) (v verdict) {
	said := json.NewDecoder(line)
	err := said.Decode(&v)
	if err == nil && v.NoView == "" {
		var space *os.File // while it is open, no other namespace can get its number
		if space, err = os.Open(proc.System.Path(keeper, "ns/mnt")); err == nil {
			defer space.Close()
			_ = json.NewEncoder(line).Encode(o) // the answer shows a failure
			if err = said.Decode(&v); err != nil {
				name, _ := os.Readlink(pathOf(int(space.Fd()))) //nolint:gosec // a descriptor
				killAllIn(name)
			}
		}
	}
	if err != nil {
		return verdict{Failure: "the process that keeps its private view has failed: " + err.Error()}
	}
	return v
}

// pipeInto collects an output. The caller closes the file, and calls wait.
func pipeInto(text *bounded) (_ *os.File, wait func(), _ error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, func() {}, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.Copy(text, r) // an error is the deadline below
	}()
	return w, func() {
		_ = r.SetReadDeadline(time.Now().Add(endLimit)) // a process that cannot be killed may hold the pipe open
		<-done
		_ = r.Close()
	}, nil
}

// niceness returns that of the caller, without the daemon's favour.
func niceness() int {
	const offset = 20 // the system call adds it to the negated niceness
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	if err != nil {
		return 0
	}
	return max(0, offset-priority)
}

// IsInView reports whether a process is a view's keeper, or runs below one. Its namespace then gives way to each unmount.
func IsInView(pid int) bool {
	for own := namespaceOf(pid); own != "" && namespaceOf(pid) == own; pid = proc.System.Stat(pid).Parent {
		if name, _, _ := strings.Cut(proc.System.CommandLine(pid), "\x00"); name == keeperName {
			return true
		}
	}
	return false
}

func namespaceOf(pid int) string {
	name, _ := os.Readlink(proc.System.Path(pid, "ns/mnt")) // a process that has ended has none
	return name
}

// killAllIn kills the other processes of a mount namespace, until it finds no new one.
func killAllIn(namespace string) {
	const maxRounds = 100
	killed := map[int]bool{os.Getpid(): true}
	for round, known := 0, 0; namespace != "" && round < maxRounds && len(killed) > known; round++ {
		known = len(killed)
		pids, _ := proc.System.PIDs() // without a list, nothing can be done
		for _, pid := range pids {
			if !killed[pid] && namespaceOf(pid) == namespace {
				killed[pid] = true
				_ = unix.Kill(pid, unix.SIGKILL) // it may have ended by itself
			}
		}
	}
}

// pathOf returns a path that leads to what a descriptor has open.
func pathOf(fd int) string { return fmt.Sprint("/proc/self/fd/", fd) }
