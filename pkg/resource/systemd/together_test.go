package systemd

import (
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// This stand-in of systemctl calls each unit by its own name, and fails for the unit "bad".
const namingSystemctl = `echo >>"$0.calls"
while [ "$1" != -- ]; do shift; done
shift
for u; do [ $u != bad.service ] || exit 1; printf 'LoadState=loaded\nActiveState=%s\n\n' $u; done`

func TestMonitorsShareOneQuery(t *testing.T) {
	for _, names := range [][]string{{"a", "b", "c"}, {"a", "bad", "c"}} {
		program := executortest.Script(t, executortest.ScriptDir(t), "systemctl", namingSystemctl)
		x := New(Options{Runner: executortest.Runner(t, ""), Systemctl: program, Runtime: "/nowhere"})
		q := &sharedQuery{done: make(chan struct{})}
		x.gathering = q // so that all join it, however slow this machine is
		var all sync.WaitGroup
		for _, name := range names {
			all.Go(func() {
				r := executor.Resource{Kind: executor.KindSystemd, Name: name, App: &cluster.ApplicationController{Agent: "systemd:" + name}}
				if u, err := x.show(executor.WithMonitorInterval(t.Context(), time.Minute), r); (err != nil) != (name == "bad") || err == nil && u.active != name+".service" {
					t.Errorf("%s got %q, %v", name, u.active, err)
				}
			})
		}
		for joined, end := 0, time.Now().Add(time.Minute); joined < len(names) && time.Now().Before(end); runtime.Gosched() {
			x.mu.Lock()
			joined = len(q.names)
			x.mu.Unlock()
		}
		x.runShared(t.Context(), q)
		all.Wait()
		calls, _ := os.ReadFile(program + ".calls")
		if got := strings.Count(string(calls), "\n"); q.units != nil && got != 1 || q.units == nil && got < len(names) {
			t.Errorf("%v: systemctl ran %d times", names, got)
		}
		if names[1] == "bad" && q.units != nil {
			t.Error("a query that has failed was shared")
		}
	}
}
