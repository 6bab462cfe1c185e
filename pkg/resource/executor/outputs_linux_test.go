package executor_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// smallDisk mounts a real file system of a few MiB.
func smallDisk(t *testing.T, mib int) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		t.Skipf("a small file system needs the right to mount: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// keep starts the output keeper as a process that outlives the daemon.
func keep(t *testing.T, dirs ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0], dirs...)
	cmd.Env = append(os.Environ(), "HOLDFAST_TEST_DAEMON=keeper")
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	eventually(t, "the keeper works", func() bool {
		who, err := os.ReadFile(filepath.Join(dirs[0], ".keeper"))
		return err == nil && strings.TrimSpace(string(who)) == fmt.Sprint(cmd.Process.Pid)
	})
	// It writes its PID before it watches the directory, and would not promptly notice writes in between.
	eventually(t, "the keeper watches", func() bool {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fdinfo/*", cmd.Process.Pid))
		return slices.ContainsFunc(files, func(file string) bool {
			info, _ := os.ReadFile(file)
			return strings.Contains(string(info), "inotify wd:")
		})
	})
	return cmd
}

func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for end := time.After(2 * time.Minute); !f(); {
		select {
		case <-look.C:
		case <-end:
			t.Fatalf("not within 2 min: %s", what)
		}
	}
}

// An application that prints endlessly at full speed neither fills the disk nor notices the limit, even with no daemon
// running.
func TestOutputLimitDoesNotAffectWriter(t *testing.T) {
	disk := smallDisk(t, 2048) // room for writes while a busy machine delays the keeper
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), OutputDir: disk, Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	keep(t, disk)
	dir := executortest.ScriptDir(t)
	// dd exits with an error as soon as one write fails. 4 GB is twice the disk's size.
	script := executortest.Script(t, dir, "s", `(dd if=/dev/zero bs=64k count=65536 2>/dev/null; echo $? >`+dir+`/status.new; mv `+dir+`/status.new `+dir+`/status
		until [ -e `+dir+`/cut ]; do sleep 0.05; done; echo the end) &`)
	if out := r.Run(t.Context(), executor.Command{Scope: app, Op: "start", Keep: true, Path: script}); out.Err != nil {
		t.Fatal(out.Err)
	}
	highest := uint64(0)
	eventually(t, "all is printed", func() bool {
		var fs unix.Statfs_t
		if err := unix.Statfs(disk, &fs); err != nil {
			t.Fatal(err)
		}
		highest = max(highest, (fs.Blocks-fs.Bfree)*uint64(fs.Bsize))
		_, err := os.Stat(dir + "/status")
		return err == nil
	})
	t.Logf("at most %d MiB lay on the disk", highest>>20)
	if status, err := os.ReadFile(dir + "/status"); err != nil || string(status) != "0\n" {
		t.Errorf("the application's writes ended with %q, %v", status, err)
	}
	file := disk + "/app_rg.application.app.log"
	eventually(t, "the file is small again", func() bool {
		fi, err := os.Stat(file)
		return err == nil && fi.Size() <= executor.OutputFileLimit
	})
	if err := os.WriteFile(dir+"/cut", nil, 0o600); err != nil { // output written during a truncation may be lost
		t.Fatal(err)
	}
	eventually(t, "what is printed then is there", func() bool {
		text, err := os.ReadFile(file)
		return err == nil && strings.HasSuffix(string(text), "the end\n")
	})
	if old, err := os.Stat(file + ".old"); err != nil || old.Size() != executor.OutputFileLimit/4 {
		t.Errorf("the end of what was cut is not kept: %v, %v", old, err)
	}
}

// An application starts even if its output cannot be stored.
func TestFullOutputDiskDoesNotBlockStart(t *testing.T) {
	disk := smallDisk(t, 1)
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), OutputDir: disk + "/output", Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	dir := executortest.ScriptDir(t)
	script := executortest.Script(t, dir, "s", "echo hello")
	if err := os.Remove(disk + "/output"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(disk+"/output", nil, 0o600); err != nil { // there is no directory, and none can be created
		t.Fatal(err)
	}
	if out := r.Run(t.Context(), executor.Command{Scope: app, Op: "start", Keep: true, Path: script}); out.Err != nil {
		t.Error(out.Err)
	}
}

// The newest keeper takes over and the previous one exits. A keeper whose daemon is gone exits when no writer is left.
func TestOnlyNewestOutputKeeperRuns(t *testing.T) {
	dir := t.TempDir()
	first := keep(t, dir)
	keep(t, dir)
	ended := make(chan error, 1)
	go func() { ended <- first.Wait() }()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(20 * time.Second):
		t.Error("the older process goes on")
	}
}

// Outputs that earlier daemons left in the state directory are truncated at startup, and removed once their writer has
// exited.
func TestRetireOutputs(t *testing.T) {
	dir := t.TempDir()
	used, err := os.OpenFile(dir+"/used.log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer used.Close()
	for _, f := range []string{"/used.log", "/left.log"} {
		if err := os.WriteFile(dir+f, make([]byte, 3*executor.OutputFileLimit), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := executor.RetireOutputs(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := used.WriteString("more\n"); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(dir + "/used.log"); err != nil || string(text) != "more\n" {
		t.Errorf("%d bytes, %v: the file that is written was not cut", len(text), err)
	}
	if _, err := os.Stat(dir + "/left.log"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the file that nobody writes is still there: %v", err)
	}
}

// Applications get the system's default umask and core limit for services, not the daemon's own.
func TestChildrenGetDefaultUmaskAndCoreLimit(t *testing.T) {
	dir := executortest.ScriptDir(t)
	script := executortest.Script(t, dir, "look", "umask >"+dir+"/seen; ulimit -c >>"+dir+"/seen; grep -h Umask /proc/$PPID/task/*/status >"+dir+"/daemon")
	cmd := exec.Command("/bin/sh", "-c", "ulimit -c 0; umask 077; exec "+os.Args[0])
	cmd.Env = append(os.Environ(), "HOLDFAST_TEST_DAEMON=1", "DIR="+t.TempDir(), "SCRIPT="+script)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var first unix.Rlimit
	if err := unix.Prlimit(1, unix.RLIMIT_CORE, nil, &first); err != nil {
		t.Skipf("the first process's limit cannot be read: %v", err)
	}
	want := "0022\nunlimited\n"
	if first.Cur != unix.RLIM_INFINITY {
		want = fmt.Sprintf("0022\n%d\n", first.Cur/512)
	}
	if seen, err := os.ReadFile(dir + "/seen"); err != nil || string(seen) != want {
		t.Errorf("umask and core limit of a child: %q, %v, wanted %q", seen, err, want)
	}
	if own, err := os.ReadFile(dir + "/daemon"); err != nil || !strings.Contains(string(own), "0077") {
		t.Errorf("the umasks of the daemon's threads: %q, %v", own, err)
	}
}

func keeper() {
	err := executor.KeepOutputs(context.Background(), os.Args[1:], func(err error) { fmt.Fprintln(os.Stderr, err) })
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}
