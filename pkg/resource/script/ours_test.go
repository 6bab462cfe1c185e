package script_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// saying is a monitor that always gives the same answer, and counts its calls.
type saying struct {
	state executor.Status
	asked int
}

func (m *saying) look(context.Context, executor.Resource) (executor.Status, string) {
	m.asked++
	return m.state, "monitor m says " + string(m.state)
}

// A monitor may also report "healthy" because of another program with the same name, because of the service on another
// node, or because it was silenced. An application that was not started here is not running here, so a start really
// starts it.
func TestHealthyMonitorDoesNotImplyOwnership(t *testing.T) {
	m := &saying{state: executor.Running}
	w := newWorld(t, "", m.look)
	r := w.daemon(t, "db")
	expect(t, w.x.Probe(t.Context(), r), executor.Stopped, "was not started on this node")
	r.App.StopScript = executortest.Script(t, w.dir, "never", "touch "+w.dir+"/touched")
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "nothing to stop")
	if _, err := os.Stat(w.dir + "/touched"); err == nil {
		t.Error("the stop script ran although nothing was started here: it may stop the service of another node")
	}
	if m.asked != 0 {
		t.Errorf("the monitor was asked %d times, and had nothing to say", m.asked)
	}
	expect(t, w.x.Start(t.Context(), r), executor.Running, "ended with 0")
	if !w.present(t, r) {
		t.Error("the start script did not run")
	}
	expect(t, w.x.Probe(t.Context(), r), executor.Running, "says running")
}

// Once the stop script has exited and no process is left, the application is stopped. A silenced or hanging check is
// not consulted.
func TestSuccessfulStopIgnoresMonitors(t *testing.T) {
	m := &saying{state: executor.Running}
	w := newWorld(t, "", m.look)
	r := w.daemon(t, "db")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	m.asked = 0
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "ended with 0")
	expect(t, w.x.Probe(t.Context(), r), executor.Stopped, "")
	if m.asked != 0 {
		t.Errorf("the monitor was asked %d times around a stop", m.asked)
	}
}

// "kill $(cat PIDFILE)" fails if nothing is left to kill. That must not keep the group from moving to the next node.
func TestFailedStopScriptWithNothingRunningSucceeds(t *testing.T) {
	w := newWorld(t, "", nil)
	stop := "kill $(cat " + w.dir + "/none)"
	failed := w.app(t, "failed", "echo no licence; exit 3", stop)
	expect(t, w.x.Start(t.Context(), failed), executor.Unknown, "no licence")
	res := w.x.Stop(t.Context(), failed)
	expect(t, res, executor.Stopped, "its stop script failed")
	if res.Err != nil || !strings.Contains(res.Detail, "exit status") {
		t.Errorf("stop after a failed start: %+v", res)
	}
	expect(t, w.x.Probe(t.Context(), failed), executor.Stopped, "")

	dead := w.app(t, "dead", idle+" &", stop)
	expect(t, w.x.Start(t.Context(), dead), executor.Running, "")
	if err := w.run.EndScope(t.Context(), executor.ScopeOf(dead), 0, 0); err != nil {
		t.Fatal(err)
	}
	if res := w.x.Stop(t.Context(), dead); res.Status != executor.Stopped || res.Err != nil {
		t.Errorf("stop of an application that died: %+v", res)
	}
}

// If a script stops its application and then fails at something else, the application counts as stopped.
func TestStopSucceedsIfScriptFailsAfterStopping(t *testing.T) {
	w := newWorld(t, "", nil)
	r := w.daemon(t, "db")
	// kill returns before the process has exited, so the script waits for that.
	r.App.StopScript = executortest.Script(t, w.dir, "untidy", "pid=$(cat "+w.dir+"/db.pid); "+r.App.StopScript+
		"; while grep -qs '^State:.[^Z]' /proc/$pid/status; do sleep 0.01; done; rmdir "+w.dir+"/none")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	res := w.x.Stop(t.Context(), r)
	if res.Status != executor.Stopped || res.Err != nil || w.present(t, r) {
		t.Errorf("%+v", res)
	}
}

// If an application leaves no process, only its stop script or a monitor can tell its state.
func TestStopScriptIsTrustedWithoutKnownProcess(t *testing.T) {
	w := newWorld(t, "", nil)
	r := w.app(t, "route", "exit 0", "echo cannot; exit 1")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	if res := w.x.Stop(t.Context(), r); res.Err == nil || res.Status == executor.Stopped {
		t.Errorf("no monitor, and a stop script that failed: %+v", res)
	}
	m := &saying{state: executor.Running}
	w = newWorld(t, "", m.look)
	r = w.app(t, "unit", "exit 0", "echo cannot; exit 1")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	expect(t, w.x.Probe(t.Context(), r), executor.Running, "says running") // started through a service manager
	if res := w.x.Stop(t.Context(), r); res.Err == nil || res.Status == executor.Stopped {
		t.Errorf("a monitor sees it, and the stop script failed: %+v", res)
	}
	m.state = executor.Stopped
	if res := w.x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped {
		t.Errorf("a monitor sees that it is stopped: %+v", res)
	}
}

// If a stop script hangs on an application that does not exit, both are killed.
func TestHangingStopScriptIsKilled(t *testing.T) {
	w := newWorld(t, "", nil)
	r := w.daemon(t, "deaf")
	r.App.StopScript = executortest.Script(t, w.dir, "hangs", idle)
	r.App.StopTimeout = 100_000_000
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	res := w.x.Stop(t.Context(), r)
	if res.Status != executor.Stopped || res.Err != nil || w.present(t, r) || !strings.Contains(res.Detail, "timed out") {
		t.Errorf("%+v", res)
	}
}

// When an operator hands a running application over to the cluster (manage, resume), it counts as the group's own.
func TestHandedOverApplicationIsAdopted(t *testing.T) {
	m := &saying{state: executor.Running}
	w := newWorld(t, "", m.look)
	r := w.app(t, "db", "touch "+w.dir+"/started", "touch "+w.dir+"/stopped")
	given := executor.WithHandover(t.Context())
	expect(t, w.x.Probe(given, r), executor.Running, "handed over")
	expect(t, w.x.Probe(t.Context(), r), executor.Running, "") // it has been recorded
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	if _, err := os.Stat(w.dir + "/started"); err == nil {
		t.Error("what runs was started again")
	}
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	if _, err := os.Stat(w.dir + "/stopped"); err != nil {
		t.Error("the stop script did not run: ", err)
	}
	// Handed over and stopped in one piece of work: a silenced monitor's later answer does not fail the release.
	release := executor.WithHandover(t.Context())
	if err := os.Remove(w.dir + "/stopped"); err != nil {
		t.Fatal(err)
	}
	expect(t, w.x.Stop(release, r), executor.Stopped, "ended with 0")
	if _, err := os.Stat(w.dir + "/stopped"); err != nil {
		t.Error("what was handed over was not stopped: ", err)
	}
	expect(t, w.x.Probe(release, r), executor.Stopped, "")

	m.state = executor.Stopped
	expect(t, w.x.Probe(given, r), executor.Stopped, "")
	m.state = executor.Unknown
	expect(t, w.x.Probe(given, r), executor.Unknown, "is unknown")
	m.state = executor.Running
	expect(t, w.x.Start(given, r), executor.Running, "handed over")
}

// After a power cut, a renamed record may be empty or only half written.
func TestRecordTruncatedByCrashIsIgnored(t *testing.T) {
	dir, state := executortest.ScriptDir(t), t.TempDir()
	boot := func(id string) world {
		run, err := executor.NewRunner(executor.RunnerOptions{Dir: state, Node: "n1", CgroupRoot: "none", BootID: id})
		if err != nil {
			t.Fatal(err)
		}
		return worldOf(dir, run, nil)
	}
	for _, left := range []string{"", `{"state":"sta`, "\x00\x00\x00\x00"} {
		w := boot("boot1")
		r := w.app(t, "app", "exit 0", "exit 0")
		expect(t, w.x.Start(t.Context(), r), executor.Running, "")
		files, _ := filepath.Glob(state + "/applications/*")
		if len(files) != 1 {
			t.Fatal(files)
		}
		if err := os.WriteFile(files[0], []byte(left), 0o600); err != nil {
			t.Fatal(err)
		}
		w = boot("boot2")
		expect(t, w.x.Probe(t.Context(), r), executor.Stopped, "")
		expect(t, w.x.Start(t.Context(), r), executor.Running, "")
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	}
}

// A daemon that replaces an older one finds records without the newer fields.
func TestOlderRecordFormatIsRead(t *testing.T) {
	m := &saying{state: executor.Running}
	w := newWorld(t, "", m.look)
	r := w.app(t, "unit", "exit 9", "exit 0")
	if err := os.MkdirAll(w.run.Dir()+"/applications", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(w.run.Dir()+"/applications/rg@unit.json", []byte(`{"state":"started","boot":"`+w.run.BootID()+`"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, w.x.Probe(t.Context(), r), executor.Running, "says running")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "says running")
}
