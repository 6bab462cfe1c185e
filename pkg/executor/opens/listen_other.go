//go:build !linux

package opens

import "errors"

func listen(func(event)) (stop func(), err error) {
	return nil, errors.ErrUnsupported
}
