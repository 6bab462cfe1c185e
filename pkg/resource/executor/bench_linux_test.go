package executor_test

import (
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// ownTime returns the CPU time of this process, excluding its children.
func ownTime(b *testing.B) time.Duration {
	b.Helper()
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkRun measures the cost of one command, with and without its durable record. "own-µs" is this process's CPU
// time, excluding the program's. "bare" starts the program without the runner.
func BenchmarkRun(b *testing.B) {
	measure := func(name string, run func(b *testing.B) func() error) {
		b.Run(name, func(b *testing.B) {
			once := run(b)
			began := ownTime(b)
			for b.Loop() {
				if err := once(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64((ownTime(b)-began).Microseconds())/float64(b.N), "own-µs")
		})
	}
	runner := func(cgroups string, c executor.Command) func(b *testing.B) func() error {
		return func(b *testing.B) func() error {
			r := executortest.Runner(b, cgroups)
			return func() error { return r.Run(b.Context(), c).Err }
		}
	}
	monitor := executor.Command{Scope: app, Op: "monitor", Path: "/bin/true", Unrecorded: true, Timeout: time.Second}
	measure("monitor/cgroup", runner("", monitor))
	measure("monitor/marker", runner("none", monitor))
	measure("stop/cgroup", runner("", executor.Command{Scope: app, Op: "stop", Path: "/bin/true", Trusted: true}))
	measure("os/exec", func(*testing.B) func() error { return func() error { return exec.Command("/bin/true").Run() } })
	measure("bare", func(*testing.B) func() error {
		return func() error {
			pid, err := syscall.ForkExec("/bin/true", []string{"true"}, nil)
			if err == nil {
				_, err = syscall.Wait4(pid, nil, 0, nil)
			}
			return err
		}
	})
}
