package executor

import "context"

// A Supervisor is an executor whose service manager knows an application's main process.
type Supervisor interface {
	// MainProcess returns that process, or 0. Failed means that the service manager has given the application up; it is
	// false during a stop or restart that somebody has asked for, and if the service manager does not answer.
	MainProcess(ctx context.Context, r Resource) (pid int, failed bool)
}
