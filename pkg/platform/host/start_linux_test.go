package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// stalledProgram returns a program whose every exec blocks, as on a stalled disk, until the file is closed. The file
// holds a write lease, which the kernel breaks after 45 s.
func stalledProgram(t *testing.T) (string, *os.File) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "monitor")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexit 7\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	holder, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { holder.Close() })
	if _, err := unix.FcntlInt(holder.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		t.Skipf("no lease on this file system: %v", err)
	}
	return path, holder
}

// With os/exec the garbage collection below does not finish.
func TestBlockedExecDoesNotStallGarbageCollection(t *testing.T) {
	path, holder := stalledProgram(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	waits := make(chan os.Signal, 1) // the kernel signals the lease holder
	signal.Notify(waits, unix.SIGIO)
	defer signal.Stop(waits)
	cmd, started := exec.Command(path), make(chan error, 1)
	go func() { started <- Start(t.Context(), cmd) }()
	<-waits
	runtime.GC()
	w.Close()
	if _, err := r.Read(make([]byte, 1)); err != io.EOF { // the child must have closed its copy
		t.Errorf("read a closed pipe: %v", err)
	}

	over, cancel := context.WithCancel(t.Context())
	cancel()
	second := exec.Command(path)
	if err := Start(over, second); err != nil || second.Process.Kill() != nil || second.Wait() == nil {
		t.Errorf("a start that was given up: %v, %v", err, second.ProcessState)
	}
	select {
	case err := <-started:
		t.Fatalf("this process stood still until the program was loaded (%v)", err)
	default:
	}
	holder.Close()
	if err := <-started; err != nil || cmd.Wait() == nil || cmd.ProcessState.ExitCode() != 7 {
		t.Errorf("after the stall: %v, %v", err, cmd.ProcessState)
	}
}

func TestChildInheritsSameStateAsOSExec(t *testing.T) {
	const script = `grep -E '^(Sig(Blk|Ign)|Umask)' /proc/self/status; cat /proc/self/limits; pwd; env; cat
set -- $(cat /proc/$$/stat); echo "leads its group: $(($5 == $$)), its session: $(($6 == $$))"; echo error >&2`
	for _, attr := range []syscall.SysProcAttr{{}, {Setsid: true}, {Setpgid: true}} {
		command := func() *exec.Cmd {
			cmd := exec.Command("/bin/sh", "-c", script)
			cmd.Dir, cmd.Env, cmd.SysProcAttr = "/usr", []string{"A=1", "PATH=/usr/bin:/bin", "A=2"}, &attr
			return cmd
		}
		want, err := command().CombinedOutput()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := CombinedOutput(t.Context(), command()); err != nil || string(got) != string(want) {
			t.Errorf("%v:\n%s\nwant:\n%s", err, got, want)
		}
	}
}

func TestStartReportsCauseOfExecFailure(t *testing.T) {
	elsewhere, buffered := exec.Command("/bin/sh"), exec.Command("/bin/sh")
	elsewhere.Dir, buffered.Stdout = "/no/such/directory", &strings.Builder{}
	for cmd, want := range map[*exec.Cmd]error{
		exec.Command("/no/such/program"): fs.ErrNotExist, exec.Command("/etc/passwd"): fs.ErrPermission,
		elsewhere: fs.ErrNotExist, buffered: errors.ErrUnsupported, exec.Command("/bin/sh", "a\x00"): syscall.EINVAL,
	} {
		if err := Start(t.Context(), cmd); !errors.Is(err, want) || cmd.Process != nil {
			t.Errorf("%v: %v, want %v", cmd, err, want)
		}
	}
}

func TestStartPiped(t *testing.T) {
	cmd := exec.Command("cat")
	in, out, err := StartPiped(t.Context(), cmd)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(in, "hello"); errors.Join(err, in.Close()) != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(out); errors.Join(err, cmd.Wait()) != nil || string(got) != "hello" {
		t.Errorf("%q, %v, %v", got, err, cmd.ProcessState)
	}
}

// The child works in this process's memory, while the garbage collector scans and moves stacks and signals arrive.
func TestStartsBesideGarbageCollection(t *testing.T) {
	var starters, collector sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	collector.Go(func() {
		for ctx.Err() == nil {
			runtime.GC()
			_ = unix.Kill(os.Getpid(), unix.SIGURG)
		}
	})
	for starter := range 8 {
		starters.Go(func() {
			for n := range 25 {
				want := fmt.Sprint(starter, "-", n)
				if got, err := CombinedOutput(ctx, exec.Command("/bin/echo", "-n", want)); err != nil || string(got) != want {
					t.Errorf("%q, %v; want %q", got, err, want)
				}
				if err := Start(ctx, exec.Command("/no/such/program")); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("a missing program: %v", err)
				}
			}
		})
	}
	starters.Wait()
	stop()
	collector.Wait()
}

// The executor takes the daemon's protection from each child, also from one that still shares the daemon's memory.
func TestBlockedChildHasItsOwnOOMScore(t *testing.T) {
	path, _ := stalledProgram(t)
	over, cancel := context.WithCancel(t.Context())
	cancel()
	cmd := exec.Command(path)
	if err := Start(over, cmd); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("987"), 0); err != nil {
		t.Fatal(err)
	}
	if own, err := os.ReadFile("/proc/self/oom_score_adj"); err != nil || string(own) == "987\n" {
		t.Errorf("this process has the score %q: %v", own, err)
	}
}
