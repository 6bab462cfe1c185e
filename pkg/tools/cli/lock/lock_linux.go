package lock

import (
	"syscall"
)

// lockedProcess makes a command die with its clmgr, because nothing would keep its lock alive.
func lockedProcess(group bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: group, Pdeathsig: syscall.SIGKILL}
}
