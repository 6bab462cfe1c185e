//go:build !linux

package host

// setBand does nothing, because only Linux has SO_PRIORITY.
func setBand(int, int) {}
