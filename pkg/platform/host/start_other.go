//go:build !linux

package host

import (
	"context"
	"os/exec"

	"golang.org/x/sys/unix"
)

// start needs nothing special: on AIX, Go forks without vfork, and waits for the child in an ordinary system call. The
// nice value belongs to the whole process there, so the child's can only be changed afterwards.
func start(_ context.Context, cmd *exec.Cmd, favoured bool) error {
	if err := cmd.Start(); err != nil || favoured || favour() == 0 {
		return err
	}
	which := unix.PRIO_PROCESS
	if a := cmd.SysProcAttr; a != nil && (a.Setsid || a.Setpgid) {
		which = unix.PRIO_PGRP // with whatever it has started already
	}
	_ = unix.Setpriority(which, cmd.Process.Pid, 0) // it may have ended
	return nil
}
