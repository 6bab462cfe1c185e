package lock

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// The lock goes to another client as soon as this one is killed, so its command must end then too. Only Linux can do
// that by itself, and only for the first process. So a shell waits on a pipe that nobody else has, and kills the command
// when the pipe closes.
const keeperScript = `trap '' HUP INT QUIT TERM TSTP; read target || exit; read never; kill -s KILL -- "$target"`

// A keeper ends a command that outlives this process.
type keeper struct {
	shell *exec.Cmd
	pipe  *os.File
}

func startKeeper() (*keeper, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	k := &keeper{shell: exec.Command("/bin/sh", "-c", keeperScript), pipe: w}
	k.shell.Stdin, k.shell.Dir, k.shell.Env = r, "/", []string{}
	k.shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a kill of our process group must not reach it
	if err := k.shell.Start(); err != nil {
		w.Close()
		return nil, err
	}
	return k, nil
}

// watch names the command's process or, if it is negative, its process group.
func (k *keeper) watch(target int) { fmt.Fprintln(k.pipe, target) }

// dismiss ends the keeper, and leaves the command's processes alone.
func (k *keeper) dismiss() {
	_ = k.shell.Process.Kill() // it may have ended already
	_ = k.shell.Wait()
	k.pipe.Close()
}
