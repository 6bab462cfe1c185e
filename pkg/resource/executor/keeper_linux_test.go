package executor_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A daemon that exits immediately because something is missing does not leave an output keeper running for ever, even
// if it is gone before the keeper can identify its parent.
func TestKeeperExitsAfterShortLivedDaemon(t *testing.T) {
	host.Use(host.AIX, t.TempDir()) // there it polls by the clock, which can be faked
	defer host.Use("", "")
	t.Setenv(executor.DaemonVariable, "4194305") // no process can have this PID
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := executor.KeepOutputs(ctx, []string{t.TempDir()}, func(err error) { t.Error(err) }); err != nil || errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Errorf("it went on: %v, %v", err, ctx.Err())
		}
	})
}
