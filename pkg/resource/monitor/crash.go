package monitor

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// A service manager needs a moment to clean up after a process, so it is polled with increasing pauses.
const (
	firstCrashPause = 25 * time.Millisecond
	lastCrashPause  = time.Minute
)

// watchCrashes signals whenever the application's main process has exited and its service manager reports a failure, so
// that the agent is probed immediately. An exit alone is not enough: the process also exits when an administrator or a
// package restarts the application, and the cluster must not interfere with that.
func watchCrashes(ctx context.Context, c Config) <-chan struct{} {
	if c.MainProcess == nil {
		return nil
	}
	crashed := make(chan struct{}, 1)
	go func() {
		pause := lastCrashPause // an application may have no main process at all
		for {
			pid, failed := c.MainProcess(ctx)
			if failed && pause < lastCrashPause {
				pause = lastCrashPause
				syncs.Wake(crashed)
			} else if pid > 0 && awaitEnd(ctx, pid) {
				pause = firstCrashPause
			}
			if sleep.For(ctx, pause) != nil {
				return
			}
			pause = min(pause*3/2, lastCrashPause)
		}
	}()
	return crashed
}

// awaitEnd waits for a process to exit, and reports whether it saw the exit.
func awaitEnd(ctx context.Context, pid int) bool {
	p, ok := processOf(pid)
	if !ok {
		return false
	}
	_, err := awaitDeath(ctx, []process{p})
	return err == nil
}
