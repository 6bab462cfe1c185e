package resources

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// relax treats the runtime's monitoring thread, which is the first that a program starts, as the daemon does
// (relaxTimers in cmd/clstrmgrd).
func relax() {
	if threads, err := os.ReadDir("/proc/self/task"); err == nil && len(threads) > 1 {
		_ = os.WriteFile("/proc/"+threads[1].Name()+"/timerslack_ns", []byte("10000000"), 0)
	}
}

const (
	monitors  = 256
	monitored = 10 * time.Second
)

// BenchmarkMonitors measures the cost of 256 monitors on one node, over 10 s after all have started. It reports the
// percentage of a core used by this process (including forks and the command runner's overhead) and by the methods
// themselves, which here exit at once. "own-µs/run" is the former for one run. "bare" starts the same number of
// programs a second without any overhead. "failed" counts failed monitors; on an overloaded machine, a monitor fails
// when its method does not return within its interval.
func BenchmarkMonitors(b *testing.B) {
	relax()
	custom := func(n int) cluster.ApplicationMonitor {
		return cluster.ApplicationMonitor{Name: fmt.Sprint("m", n), Type: monitor.TypeCustom, MonitorMethod: "/bin/true", MonitorInterval: time.Second}
	}
	b.Run("custom/cgroup", func(b *testing.B) { benchMonitors(b, "", custom) })
	b.Run("custom/marker", func(b *testing.B) { benchMonitors(b, "none", custom) })
	b.Run("process", func(b *testing.B) {
		sleep := exec.CommandContext(b.Context(), "/bin/sleep", "600")
		if err := sleep.Start(); err != nil {
			b.Fatal(err)
		}
		defer func() { _ = sleep.Process.Kill(); _ = sleep.Wait() }()
		benchMonitors(b, "none", func(n int) cluster.ApplicationMonitor {
			return cluster.ApplicationMonitor{Name: fmt.Sprint("m", n), Type: monitor.TypeProcess, Processes: []string{"sleep"}}
		})
	})
	b.Run("bare", func(b *testing.B) {
		for b.Loop() {
			var wg sync.WaitGroup
			tick := time.NewTicker(20 * time.Millisecond) // the rate at which monitors start
			var runs atomic.Int64
			done, began, started := counted(b, &runs), time.Now(), 0
			for now := began; now.Sub(began) < monitored; now = <-tick.C {
				for ; started < int(now.Sub(began)*monitors/time.Second); started++ {
					wg.Go(func() { _ = exec.Command("/bin/true").Run(); runs.Add(1) })
				}
			}
			wg.Wait()
			done()
			tick.Stop()
		}
	})
}

// counted starts counting the processor time of this process and its exited children. The returned function stops
// counting.
func counted(b *testing.B, runs *atomic.Int64) func() {
	used := func(who int) time.Duration {
		var u unix.Rusage
		if err := unix.Getrusage(who, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	own, methods, began, ran := used(unix.RUSAGE_SELF), used(unix.RUSAGE_CHILDREN), time.Now(), runs.Load()
	return func() {
		took := time.Since(began).Seconds()
		spent := used(unix.RUSAGE_SELF) - own
		percent := 100 * spent.Seconds() / took
		if n := float64(runs.Load() - ran); n > 0 {
			percent *= monitors * took / n // a machine that is too busy runs fewer
			b.ReportMetric(n/took, "runs/s")
			b.ReportMetric(float64(spent.Microseconds())/n, "own-µs/run")
		}
		b.ReportMetric(percent, "own-%")
		b.ReportMetric(100*(used(unix.RUSAGE_CHILDREN)-methods).Seconds()/took, "methods-%")
	}
}

func benchMonitors(b *testing.B, cgroups string, define func(n int) cluster.ApplicationMonitor) {
	for b.Loop() {
		w := New(member.New(member.Config{Name: "n1", Logger: slog.New(slog.DiscardHandler)}),
			Needs{Runner: executortest.Runner(b, cgroups), Metrics: metrics.New("0")})
		var all []*monitor.Watcher
		var failed, runs atomic.Int64
		for n := range monitors {
			d := &cluster.Definition{ApplicationMonitors: []cluster.ApplicationMonitor{define(n)}}
			app := &cluster.ApplicationController{Name: fmt.Sprint("app", n), Monitors: []string{d.ApplicationMonitors[0].Name}}
			c := w.MonitorConfig(d, executor.Resource{Kind: executor.KindApplication, Name: app.Name, Group: "g", App: app}, 1, true)
			run := c.Run
			c.Run = func(ctx context.Context, m monitor.Method) monitor.Outcome {
				defer runs.Add(1)
				return run(ctx, m)
			}
			var once sync.Once
			c.Report = func(monitor.Event) { once.Do(func() { failed.Add(1) }) }
			all = append(all, monitor.Watch(b.Context(), c))
			<-time.After(time.Second / monitors) // spread over the second, as applications start
		}
		done := counted(b, &runs)
		<-time.After(monitored)
		done()
		b.ReportMetric(float64(failed.Load()), "failed")
		for _, w := range all {
			w.Stop()
		}
	}
}
