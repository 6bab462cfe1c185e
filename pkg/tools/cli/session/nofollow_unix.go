//go:build unix

package session

import (
	"golang.org/x/sys/unix"
)

// NoFollow refuses a symbolic link in the place of a log.
const NoFollow = unix.O_NOFOLLOW
