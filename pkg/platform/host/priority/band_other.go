//go:build !linux

package priority

// setBand does nothing, because only Linux has SO_PRIORITY.
func setBand(int, int) {}
