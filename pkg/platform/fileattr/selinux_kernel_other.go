//go:build !linux

package fileattr

// SELinuxEnabled is false on a system without SELinux.
func SELinuxEnabled() bool { return false }

// Unlabelled is false on a system without SELinux.
func Unlabelled(string) bool { return false }
