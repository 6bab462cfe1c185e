package executor

import (
	"context"
	"errors"
	"time"
)

// ErrUnstoppable means that a stop has run out of time, and that killing what is known of the application has not
// ended it.
var ErrUnstoppable = errors.New("it cannot be stopped")

// A Supervisor is an executor whose service manager knows an application's main process.
type Supervisor interface {
	// MainProcess returns that process, or 0. failed means that the service manager has given up on the application. It
	// is false during a requested stop or restart, and if the service manager does not answer.
	MainProcess(ctx context.Context, r Resource) (pid int, failed bool)
}

// A RestartWatcher is an executor whose service manager tells a requested restart from one after a crash.
type RestartWatcher interface {
	// AwaitRequestedStart waits while the service manager stops or starts the application on request, and returns since
	// when it runs. The time is zero if it does not run, or if the service manager may have started it after a crash.
	AwaitRequestedStart(ctx context.Context, r Resource) time.Time
}

// A HandWatcher is an executor of applications that a person can start beside the cluster.
type HandWatcher interface {
	// MayBeStarting reports whether the application runs, or somebody may have started it within that time.
	MayBeStarting(r Resource, within time.Duration) bool
	// Twins lists the first processes of other instances that run beside the cluster's own.
	Twins(r Resource) []int
}

// A Bequeather is an executor that can tell whether something else may serve for an application without processes.
type Bequeather interface {
	// Programs returns the fingerprints of the processes that the application's start left here.
	Programs(r Resource) []string
	// Presumed does the same for the processes that are only presumed to be the application's.
	Presumed(r Resource) []string
	// Heirless reports whether the start has certainly handed nothing to a supervisor that still runs. strangers are
	// older than that start, and run the programs that the application has had before.
	Heirless(r Resource, programs []string) (heirless bool, strangers []int)
}
