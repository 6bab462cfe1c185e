//go:build !linux

package durable

import "os"

func allocate(f *os.File, from, n int64) error { return fill(f, from, n) }
