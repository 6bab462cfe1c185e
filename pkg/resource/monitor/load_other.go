//go:build !linux

package monitor

// A LoadReader is a stub on this system.
type LoadReader struct{}

// Read returns ErrNoLoad.
func (*LoadReader) Read() (Load, error) { return Load{}, ErrNoLoad }
