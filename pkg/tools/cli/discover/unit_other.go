//go:build !linux

package discover

var unitDirs []string
