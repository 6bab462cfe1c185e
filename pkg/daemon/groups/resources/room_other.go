//go:build !linux && !aix

package resources

import "errors"

// usageOf measures the file system that is mounted on a directory.
func usageOf(string) (usage, error) { return usage{}, errors.ErrUnsupported }
