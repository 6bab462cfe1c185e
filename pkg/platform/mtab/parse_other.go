//go:build !linux

package mtab

import "errors"

// Parse fails: only Linux has mountinfo files.
func Parse(string) ([]Mount, error) {
	return nil, errors.New("the mount table of Linux cannot be read on this system")
}
