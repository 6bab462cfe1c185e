//go:build !linux

package lab

// locked reports whether the lab's keeper is still running. Labs exist only on Linux.
func (l *Lab) locked() bool { return false }
