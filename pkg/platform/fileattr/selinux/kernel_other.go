//go:build !linux

package selinux

// Enabled is false on a system without SELinux.
func Enabled() bool { return false }

// Unlabelled is false on a system without SELinux.
func Unlabelled(string) bool { return false }
