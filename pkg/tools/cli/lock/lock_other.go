//go:build !linux

package lock

import "syscall"

// lockedProcess puts a command into its own process group.
func lockedProcess(group bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: group} }
