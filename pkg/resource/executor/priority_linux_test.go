package executor_test

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// Children do not inherit the daemon's high priority, its protection from the out-of-memory killer, or its timer slack.
func TestChildrenRunNormally(t *testing.T) {
	dir := executortest.ScriptDir(t)
	// Print the nice value and scheduling policy from /proc/PID/stat, the OOM score and the timer slack, and the same
	// for a grandchild.
	const one = `cut -d" " -f19,41 /proc/$$/stat; cat /proc/$$/oom_score_adj /proc/$$/timerslack_ns`
	look := one + "; sh -c '" + one + "'"
	script := executortest.Script(t, dir, "look", "("+look+") >"+dir+"/seen; "+`cat /proc/$PPID/task/*/stat | cut -d" " -f19,41 | sort -u >`+dir+`/daemon`)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "HOLDFAST_TEST_DAEMON=1", "OOM=-500", "DIR="+t.TempDir(), "SCRIPT="+script)
	started := make(chan error)
	go func() { // the daemon inherits the policy of the thread that starts it
		runtime.LockOSThread()
		if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 4000000, 0, 0, 0); err != nil {
			t.Error(err)
		}
		attr := &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_RR, Priority: 1}
		if err := unix.SchedSetAttr(0, attr, 0); err != nil {
			if err := unix.Setpriority(unix.PRIO_PROCESS, 0, -5); err != nil {
				t.Logf("no right to a high priority (%v): the daemon runs normally", err)
			}
		}
		started <- cmd.Start()
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	daemon, err := os.ReadFile(dir + "/daemon")
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("nice values and policies of the daemon's threads: %q", daemon)
	if os.Geteuid() == 0 && strings.TrimSpace(string(daemon)) == "0 0" {
		t.Error("the daemon did not get its priority, so this test shows nothing")
	}
	seen, err := os.ReadFile(dir + "/seen")
	if err != nil {
		t.Fatal(err)
	}
	if want := "0 0\n0\n50000\n0 0\n0\n50000\n"; string(seen) != want {
		t.Errorf("nice value, policy, OOM score and timer slack of child and grandchild: %q, wanted %q", seen, want)
	}
}

func TestRecoverKillsMonitorsOfEarlierDaemon(t *testing.T) {
	modes(t, func(t *testing.T, root string) {
		state, dir := t.TempDir(), executortest.ScriptDir(t)
		script := executortest.Script(t, dir, "monitor", `echo $$ >`+dir+`/pid; echo >`+dir+`/fifo; sleep 1000`)
		t.Setenv("UNRECORDED", "1")
		cmd := startDaemon(t, state, root, script)
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait()
		pid := readPID(t, dir+"/pid")
		r, err := executor.NewRunner(executor.RunnerOptions{Dir: state, Node: "n1", CgroupRoot: root})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.Close)
		if ended, err := r.Recover(t.Context()); err != nil || len(ended) != 0 {
			t.Errorf("recovered %+v, %v", ended, err)
		}
		gone(t, pid)
	})
}

func TestNoCommandStartsDuringRecovery(t *testing.T) {
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "n1", CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	recovering, recovered := context.WithCancel(t.Context())
	r.HoldUntil(recovering)
	brief, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	command := executor.Command{Scope: executor.Scope{Kind: "test", Name: "probe"}, Op: "probe", Path: "/bin/true", Unrecorded: true}
	if r.Run(brief, command).Err == nil {
		t.Error("it has run")
	}
	recovered()
	if err := r.Run(t.Context(), command).Err; err != nil {
		t.Error(err)
	}
}

// On AIX the whole daemon has the better priority, so no thread of it can start a program with the usual one.
func TestApplicationDoesNotInheritTheNiceValue(t *testing.T) {
	if out, _ := exec.Command("nice", "-n", "-10", "nice").Output(); strings.TrimSpace(string(out)) != "-10" {
		t.Skip("the nice value -10 cannot be set")
	}
	modes(t, func(t *testing.T, root string) {
		dir := executortest.ScriptDir(t)
		cmd := exec.CommandContext(t.Context(), "nice", "-n", "-10", os.Args[0])
		cmd.Env = append(os.Environ(), "HOLDFAST_TEST_DAEMON=1", "DIR="+t.TempDir(), "CGROUPS="+root,
			"SCRIPT="+executortest.Script(t, dir, "start", "nice >"+dir+"/seen"))
		must(t, cmd.Run())
		if seen, err := os.ReadFile(dir + "/seen"); string(seen) != "0\n" {
			t.Errorf("the application has the nice value %q (%v)", seen, err)
		}
	})
}
