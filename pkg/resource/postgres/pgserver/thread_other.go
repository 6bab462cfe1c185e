//go:build !linux

package pgserver

// asThreadOf fails, because only Linux gives each thread a user of its own.
func asThreadOf(rights, func() error) error { return errNoThreadUser }
