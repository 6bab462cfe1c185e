package resources

import (
	"fmt"
	"os/exec"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Redis refused to stop on a full disk. The advice was to wait, and the disk counted as full long after it was not.
func TestStopThatDoesNotEndIsShown(t *testing.T) {
	for works, from := range map[bool]time.Duration{false: stalledAfter, true: overlongAfter} {
		cmd := exec.CommandContext(t.Context(), "cat")
		input, err := cmd.StdinPipe()
		if err != nil || cmd.Start() != nil {
			t.Fatal("cat does not start: ", err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
		pid := cmd.Process.Pid
		for executor.Ticks() <= proc.System.Stat(pid).Started+1 {
			runtime.Gosched()
		}
		if _, err := input.Write(make([]byte, proc.IdleBytes)); err != nil { // its start is over once it reads
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			wk, _ := workerWithDisk(t, state.Instance{State: state.Releasing, Held: true})
			wk.needs.Executors[executor.KindApplication] = lingering{processes: func() []int {
				if works {
					_, _ = input.Write(make([]byte, proc.IdleBytes))
				}
				return []int{pid}
			}}
			wk.full.measure = func(string) (usage, error) { return usage{}, nil }
			wk.full.set("db", []shortage{{point: "/data", lacks: lacksSpace}})
			done := wk.watchStop(t.Context(), executor.Resource{Kind: executor.KindApplication, Name: "cache", Group: "db", App: &cluster.ApplicationController{}})
			time.Sleep(from - time.Second)
			if shown, full := wk.Concerns.All(wk.View()), wk.full.of("db"); len(shown)+len(full) > 0 {
				t.Errorf("before %v: %+v, %+v", from, shown, full)
			}
			time.Sleep(2 * time.Second)
			if shown := wk.Concerns.All(wk.View()); len(shown) != 1 || shown[0].Command != fmt.Sprint("kill ", pid) || shown[0].Critical == works {
				t.Errorf("after %v: %+v", from, shown)
			}
			done()
			if shown := wk.Concerns.All(wk.View()); len(shown) > 0 {
				t.Errorf("after the stop: %+v", shown)
			}
		})
	}
}
