//go:build !linux

package opens

import "errors"

func listen(func(cgroups, path string, written bool), func(cgroups string) bool) (stop func(), err error) {
	return nil, errors.ErrUnsupported
}
