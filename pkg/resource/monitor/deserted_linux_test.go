package monitor

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A method that always succeeds does not hide that no process is left, and a real method is run immediately. The
// former is no failure, because a start script may call startsrc and leave only a short job of its own.
func TestLastProcessExitIsSeenDespitePassingMonitor(t *testing.T) {
	app := newApplication(t, "hfmon-content")
	var honest atomic.Bool
	none := 0
	c := Config{Running: true, Memory: &Memory{}, Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeCustom, MonitorMethod: "/bin/true",
		MonitorInterval: time.Hour, RestartCount: &none, FailureAction: ActionFallover}},
		Own: func(context.Context) []int {
			app.mu.Lock()
			defer app.mu.Unlock()
			var pids []int
			for _, cmd := range app.cmds {
				pids = append(pids, cmd.Process.Pid) // the watcher skips processes that have exited
			}
			return pids
		},
		Run: func(context.Context, Method) Outcome {
			if honest.Load() {
				return Outcome{Exit: 1, Err: errors.New("exit status 1")}
			}
			return Outcome{}
		}}
	first, second := app.start(), app.start()
	_, events := watching(t, c)
	settled(t, first.Process.Pid)
	if err := first.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	settled(t, second.Process.Pid) // one is left, so nothing is reported
	if err := second.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(20 * time.Second); c.Memory.Remarks().PassingAlone != "m"; runtime.Gosched() {
		if time.Now().After(end) {
			t.Fatal("nothing says that no process is left")
		}
	}
	if len(events) > 0 {
		t.Errorf("the monitor passes, but there is the event %+v", <-events)
	}

	third := app.start()
	c.Memory = &Memory{}
	_, events = watching(t, c)
	settled(t, third.Process.Pid)
	honest.Store(true)
	if err := third.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	next(t, events, Unhealthy) // an hour before its next check
	if e := next(t, events, Failed); e.Action != ActionFallover {
		t.Errorf("%+v", e)
	}
}

// A monitor of the kind "ps | grep" found somebody's tail -f, so a dead service was shown as running. That is only a
// remark if a supervisor may run the server.
func TestDeathWithoutHeirIsFailureDespitePassingMonitor(t *testing.T) {
	for _, heirless := range []bool{true, false} {
		pid := newApplication(t, "hfmon-heir").start().Process
		c := Config{Running: true, Memory: &Memory{},
			Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeCustom, MonitorMethod: "/bin/true", MonitorInterval: time.Hour}},
			Own:      func(context.Context) []int { return []int{pid.Pid} },
			Heirless: func([]string) (bool, []int) { return heirless, nil },
			Run:      func(context.Context, Method) Outcome { return Outcome{} }}
		c.App.StartScript = "/start"
		_, events := watching(t, c)
		settled(t, pid.Pid)
		if err := pid.Kill(); err != nil {
			t.Fatal(err)
		}
		if heirless {
			if e := next(t, events, Failed); e.Action != ActionNotify || !strings.Contains(e.Detail, strconv.Itoa(pid.Pid)) {
				t.Errorf("%+v", e)
			}
			continue
		}
		for end := time.Now().Add(20 * time.Second); c.Memory.Remarks().PassingAlone != "m"; runtime.Gosched() {
			if time.Now().After(end) || len(events) > 0 {
				t.Fatalf("there is no remark, and there are %d events", len(events))
			}
		}
	}
}

// A standby needs the presumed programs to find a stray instance. They must not make a monitor expect processes.
func TestPresumedProgramsReachTheStandby(t *testing.T) {
	m, s := &cluster.ApplicationMonitor{Name: "m", Type: TypeCustom}, Subject{Monitor: "m"}
	c := Config{Memory: &Memory{}, Proofs: NewProofs(t.TempDir()), Presumed: func() []string { return []string{"f1"} }}
	c.keep(m, func(p *Proof) { p.add(version{script: "v1"}) })
	newHealthWatch(t.Context(), c, m, time.Now()).prove(m)
	standby := NewProofs(t.TempDir())
	if err := standby.Learn(s, c.Proofs.Of(s)); err != nil {
		t.Fatal(err)
	}
	if p := standby.Of(s); len(p.Presumed) != 1 || p.Processes || len(p.Programs) != 0 {
		t.Errorf("%+v", p)
	}
}
