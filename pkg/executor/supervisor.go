package executor

import "context"

// A Supervisor is an executor whose service manager knows an application's main process.
type Supervisor interface {
	// MainProcess returns that process, or 0. failed means that the service manager has given up on the application. It
	// is false during a requested stop or restart, and if the service manager does not answer.
	MainProcess(ctx context.Context, r Resource) (pid int, failed bool)
}
