package resources

import (
	"context"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// lingering stands in for an executor whose stop takes a time. Its process is real.
type lingering struct {
	executor.Executor
	takes     time.Duration
	processes func() []int
}

func (x lingering) Stop(ctx context.Context, _ executor.Resource) executor.Result {
	return executor.Result{Status: executor.Stopped, Err: sleep.For(ctx, x.takes)}
}

func (x lingering) Describe(context.Context, executor.Resource) (executor.Makeup, error) {
	return executor.Makeup{Processes: x.processes}, nil
}

// A deadlocked database that ignored SIGTERM kept its service down for the quarter of an hour that its unit allows.
func TestOnlyFailedAndIdleApplicationIsKilledEarly(t *testing.T) {
	for name, c := range map[string]struct {
		failed, works, stopCommand bool
		takes                      time.Duration
		want                       syscall.Signal
	}{
		"failed and idle":  {failed: true, takes: time.Minute, want: syscall.SIGKILL},
		"a short pause":    {failed: true, takes: 15 * time.Second, want: syscall.SIGTERM},
		"failed, but busy": {failed: true, works: true, takes: time.Minute, want: syscall.SIGTERM},
		"healthy and idle": {takes: time.Minute, want: syscall.SIGTERM},
		"a stop's command": {failed: true, stopCommand: true, takes: time.Minute, want: syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			before := executor.Ticks()
			cmd := exec.CommandContext(t.Context(), "cat")
			input, err := cmd.StdinPipe()
			if err != nil || cmd.Start() != nil {
				t.Fatal("cat does not start: ", err)
			}
			pid := cmd.Process.Pid
			for executor.Ticks() <= proc.System.Stat(pid).Started+1 {
				runtime.Gosched()
			}
			if _, err := input.Write(make([]byte, proc.IdleBytes)); err != nil { // its start is over once it reads
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				x := lingering{takes: c.takes, processes: func() []int {
					if c.works {
						_, _ = input.Write(make([]byte, proc.IdleBytes/4))
					}
					return []int{pid}
				}}
				wk := New(membertest.New(t, "n1").Member("n1"), Needs{Executors: executor.Registry{executor.KindApplication: x},
					Runner: runnerOf(t), Metrics: metrics.New("0")})
				ctx := t.Context()
				if c.failed {
					ctx = WithFailed(ctx, "db")
				}
				if c.stopCommand { // of an earlier stop
					wk.firstStops.Store("db", before-1)
				}
				wk.Step(ctx, executor.Resource{Kind: executor.KindApplication, Name: "db", Group: "shop",
					App: &cluster.ApplicationController{Name: "db", StopTimeout: time.Hour}}, JobStop)
			})
			_ = cmd.Process.Signal(syscall.SIGTERM)
			_ = cmd.Wait()
			if status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != c.want {
				t.Errorf("it ended by %v, want %v", status.Signal(), c.want)
			}
		})
	}
}
