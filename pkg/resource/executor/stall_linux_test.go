package executor_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func TestCommandExceedsTimeoutOnlyDuringDiskStall(t *testing.T) {
	r, back := executortest.Runner(t, ""), filepath.Join(t.TempDir(), "back")
	c := executor.Command{Scope: app, Op: "monitor", Path: "/bin/sh", Unrecorded: true, Trusted: true, Timeout: time.Second,
		Args: []string{"-c", `sleep 2; echo >"$0"`, back}}
	if err := syscall.Mkfifo(back, 0o600); err != nil {
		t.Fatal(err)
	}
	if out := r.Run(iostall.With(t.Context(), iostall.New(time.Minute, func() {})), c); !errors.Is(out.Err, executor.ErrTimeout) {
		t.Errorf("with disks that answer: %v", out.Err)
	}
	stalled := iostall.New(time.Minute, sync.OnceFunc(func() {
		_, _ = os.ReadFile(back) // the stall lasts until the command is done
	}))
	if out := r.Run(iostall.With(t.Context(), stalled), c); out.Err != nil {
		t.Errorf("in a stall: %v", out.Err)
	}
}
