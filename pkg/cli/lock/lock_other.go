//go:build !linux

package lock

import "syscall"

// lockedProcess puts a command into its own process group. This system does not kill it when its clmgr is killed.
func lockedProcess(group bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: group} }
