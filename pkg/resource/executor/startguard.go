package executor

import "context"

// A StartGuard is an Executor that can keep the system from starting applications by itself, also at the next boot.
type StartGuard interface {
	// GuardStarts guards these applications, and no others. The guards hold only while the path exists.
	GuardStarts(ctx context.Context, list []Guarded, while string) error
}

// A Guarded application starts only when the cluster starts it, or while it is free.
type Guarded struct {
	Resource
	// Free means that no node has its group now, so that the administrator may start it until the next boot.
	Free bool
}

// A MountGuard is an executor of volume groups on a system that can refuse a second node's mount.
type MountGuard interface {
	// GuardMounts switches that on for the file systems that are mounted here, and returns those that lacked it.
	GuardMounts(ctx context.Context, r Resource) ([]string, error)
}
