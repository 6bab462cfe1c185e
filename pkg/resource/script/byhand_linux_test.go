package script_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// onBothSystems runs a test as on Linux, and with the code for AIX and this machine's ps.
func onBothSystems(t *testing.T, test func(*testing.T, world)) {
	t.Run("linux", func(t *testing.T) { test(t, newWorld(t, "", nil)) })
	t.Run("aix", func(t *testing.T) {
		dir := t.TempDir()
		must(t, os.Symlink("/usr/bin/ps", filepath.Join(dir, "ps")))
		executortest.Script(t, dir, "who", "echo ' . system boot Nov 14 09:01'") // a stand-in
		host.Use(host.AIX, dir)
		t.Cleanup(func() { host.Use("", "") })
		test(t, newWorld(t, "none", nil))
	})
}

// server returns a started application whose stop script finds nothing, as before a pid file is written. Each start
// adds its PID to a file. All servers of a test have the same arguments.
func (w world) server(t *testing.T, name string) executor.Resource {
	seconds := fmt.Sprintf("1000.%d", os.Getpid())
	r := w.app(t, name, "sleep "+seconds+" >/dev/null 2>&1 & until grep -qz '^"+seconds+"$' /proc/$!/cmdline; do sleep 0.01; done\n"+
		"echo $! >>"+w.dir+"/"+name+".pids", "exit 0")
	r.App.StopTimeout = 2 * time.Second
	t.Cleanup(func() {
		for _, pid := range w.instances(r) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	return r
}

func (w world) instances(r executor.Resource) (pids []int) {
	text, _ := os.ReadFile(w.dir + "/" + r.Name + ".pids")
	for word := range strings.FieldsSeq(string(text)) {
		if line, _ := os.ReadFile("/proc/" + word + "/cmdline"); strings.HasPrefix(string(line), "sleep\x00") {
			pid, _ := strconv.Atoi(word)
			pids = append(pids, pid)
		}
	}
	return pids
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w world) kill(t *testing.T, r executor.Resource) {
	must(t, w.run.EndScope(t.Context(), executor.ScopeOf(r), 0, 0))
}

// An application was started by hand, and has not written its pid file yet when the cluster restarts it.
func TestRestartLeavesOneInstance(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r := w.server(t, "app")
		w.kill(t, r)
		must(t, exec.Command(r.App.StartScript).Run())
		must(t, w.x.Cleanup(t.Context(), r, ""))
		if got := w.instances(r); len(got) != 0 {
			t.Errorf("%v run after the cleanup", got)
		}
		must(t, exec.Command(r.App.StartScript).Run()) // the person is quicker
		must(t, w.x.Restart(t.Context(), r, ""))
		if got := w.instances(r); len(got) != 1 {
			t.Errorf("%v run after the restart", got)
		}
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		if got := w.instances(r); len(got) != 0 {
			t.Errorf("%v run after the stop", got)
		}
	})
}

// Two applications run the same program, and both have lost their processes. One of them is started by hand.
func TestProcessThatFitsTwoApplicationsIsNotEnded(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r, other := w.server(t, "app"), w.server(t, "other")
		w.kill(t, r)
		w.kill(t, other)
		must(t, exec.Command(other.App.StartScript).Run())
		must(t, w.x.Cleanup(t.Context(), r, ""))
		if len(w.instances(other)) != 1 {
			t.Error("the other application's process was ended")
		}
	})
}

// A person starts an application that runs. Another application with the same program is no second instance.
func TestSecondInstanceIsFound(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r := w.server(t, "app")
		w.server(t, "other")
		if got := w.x.Twins(r); len(got) != 0 {
			t.Errorf("twins %v", got)
		}
		must(t, exec.Command(r.App.StartScript).Run())
		if got, all := w.x.Twins(r), w.instances(r); len(got) != 1 || got[0] != all[1] {
			t.Errorf("twins %v of the instances %v", got, all)
		}
	})
}

// A person runs a slow stop script and then the start script, without a suspension.
func TestRestartByHandIsAwaited(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r := w.server(t, "app")
		w.kill(t, r)
		if since := w.x.AwaitRequestedStart(t.Context(), r); !since.IsZero() {
			t.Errorf("a crash counts as a start at %v", since)
		}
		r.App.StopTimeout = time.Minute
		r.App.StopScript = executortest.Script(t, w.dir, "slow", "echo >"+w.dir+"/stopping; read line; exit 0")
		person := exec.Command("/bin/sh", "-c", r.App.StopScript+"; "+r.App.StartScript)
		input, err := person.StdinPipe()
		must(t, err)
		must(t, person.Start())
		defer func() { _ = input.Close(); _ = person.Wait() }()
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end); runtime.Gosched() {
			if _, err := os.Stat(w.dir + "/stopping"); err == nil {
				break
			}
		}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if w.x.AwaitRequestedStart(short, r); short.Err() == nil {
			t.Error("it did not wait for the stop script")
		}
		must(t, input.Close())
		must(t, person.Wait())
		if w.x.AwaitRequestedStart(t.Context(), r).IsZero() {
			t.Error("the start by hand was not noticed")
		}
	})
}

// age waits until the processes that run now are that old, by the clock of their start times.
func age(t *testing.T, d time.Duration) {
	for now := executor.Ticks(); executor.TicksAgo(d) < now; {
		must(t, sleep.For(t.Context(), 100*time.Millisecond))
	}
}

// A test instance of the same program ran beside production, and was killed when production was restarted.
func TestInstanceThatRanBesideOursIsLeftAlone(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r := w.server(t, "app")
		must(t, exec.Command(r.App.StartScript).Run())
		age(t, 8*time.Second)
		for range 2 {
			w.kill(t, r)
			must(t, w.x.Cleanup(t.Context(), r, ""))
			must(t, w.x.Restart(t.Context(), r, ""))
			if got, twins := w.instances(r), w.x.Twins(r); len(got) != 2 || len(twins) != 0 {
				t.Fatalf("%v run after the restart, and %v count as twins", got, twins)
			}
		}
	})
}

// Nothing told an administrator that the cluster had adopted a process, and later killed it.
func TestAdoptionAndKillAreTold(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		var told []string
		w.x = script.New(script.Options{Runner: w.run, Tell: func(_ executor.Resource, _ bool, s string) { told = append(told, s) }})
		r := w.server(t, "app")
		w.kill(t, r)
		must(t, exec.Command(r.App.StartScript).Run())
		pids := fmt.Sprint(w.instances(r))
		must(t, w.x.Cleanup(t.Context(), r, ""))
		must(t, w.x.Restart(t.Context(), r, ""))
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		if len(told) != 2 || !strings.Contains(told[0], "adopts the processes "+pids) || !strings.Contains(told[1], "kills the adopted processes "+pids) {
			t.Errorf("of %s it told %q", pids, told)
		}
	})
}

// The server cannot start because another instance has its port, and the start script ends with 0 all the same.
func TestOlderInstanceIsNamedAfterStartThatLeavesNothing(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r := w.server(t, "app")
		programs, byHand := w.x.Programs(r), r.App.StartScript
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		must(t, exec.Command(byHand).Run())
		age(t, 3*time.Second)
		r.App.StartScript = executortest.Script(t, w.dir, "in-vain", "exit 0")
		expect(t, w.x.Start(t.Context(), r), executor.Running, "")
		if heirless, got := w.x.Heirless(r, programs); !heirless || len(got) != 1 || got[0] != w.instances(r)[0] {
			t.Errorf("heirless: %v, with the strangers %v of %v", heirless, got, w.instances(r))
		}
		must(t, exec.Command(byHand).Run()) // as a supervisor would
		if heirless, got := w.x.Heirless(r, programs); heirless {
			t.Errorf("it has no heir, but the strangers %v", got)
		}
	})
}

// A start script ran its server in the foreground, and was killed at its limit while the server served.
func TestStartScriptThatStaysIsSparedIfTheApplicationServes(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		serves := true
		w.x = script.New(script.Options{Runner: w.run, Serves: func(context.Context, executor.Resource) bool { return serves }})
		r := w.app(t, "app", idle+"; exit 0", "exit 0")
		r.App.StartTimeout, r.App.StopTimeout = 300*time.Millisecond, 2*time.Second
		expect(t, w.x.Start(t.Context(), r), executor.Running, "in the background")
		expect(t, w.x.Probe(t.Context(), r), executor.Running, "are running")
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		serves = false
		if res := w.x.Start(t.Context(), r); !errors.Is(res.Err, executor.ErrTimeout) || len(w.x.Living(r)) > 0 {
			t.Errorf("a start that hangs gives %+v, and leaves %v", res, w.x.Living(r))
		}
	})
}
