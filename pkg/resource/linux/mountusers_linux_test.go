package linux

import (
	"bufio"
	"os/exec"
	"syscall"
	"testing"
)

func TestShellInMountPointIsNamedAndHungUp(t *testing.T) {
	r, x := tmpfs(t), newFS(t)
	check(t, x.Start(t.Context(), r).Err)
	shell := exec.CommandContext(t.Context(), "bash", "--norc", "-i")
	shell.Dir, shell.Env, shell.SysProcAttr = r.FileSystem.MountPoint, []string{"HISTFILE="}, &syscall.SysProcAttr{Setsid: true}
	in, err := shell.StdinPipe()
	check(t, err)
	out, err := shell.StdoutPipe()
	check(t, err)
	check(t, shell.Start())
	_, err = in.Write([]byte("echo ready\n"))
	check(t, err)
	_, err = bufio.NewReader(out).ReadString('\n')
	check(t, err)

	if users, err := x.MountUsers(t.Context(), r); err != nil || len(users) != 1 || users[0].PID != shell.Process.Pid {
		t.Errorf("the users are %v, %v", users, err)
	}
	check(t, x.Stop(t.Context(), r).Err)
	if err := shell.Wait(); shell.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		t.Errorf("the shell had to be killed: %v", err)
	}
}
