package diskspace

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// OutputDir returns the directory for application output. It is next to the log files, and away from the cluster's own
// log, whose disk it could fill.
func OutputDir(n *config.Node) string { return filepath.Join(n.LogDir, "output") }

// FormerOutputs returns the output directory of older versions. Applications that such a daemon started write there
// until they exit.
func FormerOutputs(n *config.Node) string { return filepath.Join(n.StateDir, "runner", "output") }

// CutOutputs truncates application output to free space. At startup it runs before anything that needs space.
func CutOutputs(n *config.Node, log *slog.Logger) {
	if _, err := executor.CutOutputs(OutputDir(n)); err != nil {
		log.Warn("cannot limit the output of applications", "error", err)
	}
	if err := executor.RetireOutputs(FormerOutputs(n)); err != nil {
		log.Warn("cannot limit the output of applications that an earlier daemon started", "error", err)
	}
}

// KeepOutputs keeps application output trimmed, using a process that outlives this one or, if there is none, this
// process.
func KeepOutputs(ctx context.Context, n *config.Node, keep func(ctx context.Context, dirs []string) error, log *slog.Logger) {
	if keep == nil {
		return
	}
	dirs := []string{OutputDir(n)}
	if files, err := executor.CutOutputs(FormerOutputs(n)); files > 0 || err != nil {
		dirs = append(dirs, FormerOutputs(n))
	}
	told := false
	for ctx.Err() == nil {
		err := keep(ctx, dirs)
		if ctx.Err() != nil {
			return
		}
		if !told {
			told = true
			log.Warn("the process that limits the output of applications has ended; starting it again", "error", err)
		}
		for range 5 {
			_, _ = executor.CutOutputs(dirs...) // errors were reported at startup
			if sleep.For(ctx, time.Second) != nil {
				return
			}
		}
	}
}

// OutputKeeper returns a function that runs `clstrmgrd outputs` until it exits or the context is done. In the latter
// case the process keeps running.
func OutputKeeper(run *executor.Runner) func(context.Context, []string) error {
	return func(ctx context.Context, dirs []string) error {
		self, err := host.Program()
		if err != nil {
			return err
		}
		cmd := exec.Command(self, append([]string{"outputs"}, dirs...)...)
		cmd.Stderr = os.Stderr
		cmd.Dir = "/"
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", executor.DaemonVariable, os.Getpid()))
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		if err := run.StartBeside(cmd); err != nil {
			return err
		}
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		select {
		case err := <-ended:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}
