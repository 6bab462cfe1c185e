//go:build !linux

package ondisk

func read(p []byte, from transfer) (int, error) { return from(p) }
func write(p []byte, to transfer) (int, error)  { return to(p) }
