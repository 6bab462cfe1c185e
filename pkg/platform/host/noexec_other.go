//go:build !linux

package host

import "errors"

func denyExec() error { return errors.ErrUnsupported }
