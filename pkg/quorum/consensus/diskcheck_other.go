//go:build !linux

package consensus

import "errors"

// A diskCheck is known only for Linux. Elsewhere a test write takes its place.
type diskCheck struct{}

func openDiskCheck(string) *diskCheck { return nil }

func (*diskCheck) run() error { return errors.ErrUnsupported }

func (*diskCheck) close() {}
