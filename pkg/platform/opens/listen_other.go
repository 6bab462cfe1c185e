//go:build !linux

package opens

import "errors"

func listen(func(event), func(bool)) (stop func(), whole bool, err error) {
	return nil, false, errors.ErrUnsupported
}
