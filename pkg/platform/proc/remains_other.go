//go:build !linux

package proc

// RemainsOf finds nothing, because the system does not show it.
func RemainsOf(string) (r Remains, head []byte, ok bool) { return r, nil, false }
