package host

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
)

// These tests run on AIX itself, from the archive that `make aix-selftest` builds.

func TestAIXReportsBootAndDisks(t *testing.T) {
	if boot, err := Here().Boot(t.Context()); err != nil || boot.Mark == "" {
		t.Errorf("%+v, %v", boot, err)
	}
	if out, err := ask(t.Context(), "lspv"); err == nil && len(out) > 0 && len(ParseDisks(string(out))) == 0 {
		t.Errorf("no disk is read from:\n%s", out)
	}
}

func TestAIXReportsChildAndItsExit(t *testing.T) {
	child := exec.Command("sleep", "600")
	child.Env = []string{"HOLDFAST_TEST=yes"}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	pid := child.Process.Pid
	list, err := Processes(t.Context(), pid)
	if err != nil || len(list) != 1 || list[0].Command != "sleep" || list[0].Zombie {
		t.Errorf("%+v, %v", list, err)
	} else if uid, err := strconv.Atoi(list[0].User); err != nil || uid != os.Getuid() {
		t.Errorf("the user %q is %d, %v", list[0].User, uid, err)
	}
	if all, err := Environments(t.Context(), "HOLDFAST_TEST"); err != nil || all[pid] != "yes" {
		t.Errorf("the environment: %v, %v", all, err)
	}
	if err := child.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := awaitExit(pid); err != nil {
		t.Errorf("waitid: %v", err)
	}
	if err := child.Wait(); child.ProcessState == nil {
		t.Errorf("waitid has reaped the child: %v", err)
	}
}

func TestAIXReportsPeerCredentials(t *testing.T) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(pair[0])
	defer syscall.Close(pair[1])
	if uid, _, err := Here().Peer(pair[0]); err != nil || uid != os.Geteuid() {
		t.Errorf("getpeereid: user %d, %v", uid, err)
	}
}
