package executor

import "context"

// A MountUser is a process that an unmount would have to end.
type MountUser struct {
	PID        int
	Command    string // empty if unknown
	MountPoint string
	Writes     string // a file there that it has open for writing, if that is known
}

// An Unmounter is an executor whose Stop ends the processes that use its mounts.
type Unmounter interface {
	// MountUsers lists them, and changes nothing.
	MountUsers(ctx context.Context, r Resource) ([]MountUser, error)
}

// A Claimer is an executor whose applications run outside the Runner, which therefore does not know their processes.
type Claimer interface {
	// Claims returns a function that reports whether a process belongs to the application.
	Claims(ctx context.Context, r Resource) func(pid int) bool
}
