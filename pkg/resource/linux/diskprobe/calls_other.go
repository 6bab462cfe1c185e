//go:build !linux

package diskprobe

import "syscall"

func performOnDisk(operation, string) error { return syscall.ENOSYS }
