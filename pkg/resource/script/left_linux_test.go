package script_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// On a machine with logind, su - USER -c takes processes out of our cgroup and clears their environment. The test
// simulates that by moving the process to the root of the hierarchy, as pam_systemd moves it into a session. The
// end-to-end tests use the real su.
func TestProcessIsTrackedAfterLeavingCgroupAndEnvironment(t *testing.T) {
	w := newWorld(t, "", nil)
	out := ""
	if root := w.run.Cgroup(); root != "" {
		top, _, _ := strings.Cut(root, "/holdfast")
		out = "echo $$ >" + top + "/cgroup.procs; "
	}
	pid := filepath.Join(w.dir, "app.pid")
	r := w.app(t, "app", out+"exec env -i /bin/sh -c 'setsid "+idle+" >/dev/null 2>&1 & echo $! >"+pid+"'", "exit 0")
	other := w.daemon(t, "other")
	expect(t, w.x.Start(t.Context(), other), executor.Running, "")
	stranger := exec.Command("sleep", ages)
	if err := stranger.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stranger.Process.Kill(); _ = stranger.Wait() }()

	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	expect(t, w.x.Probe(t.Context(), r), executor.Running, "are running")
	text, err := os.ReadFile(pid)
	if err != nil {
		t.Fatal(err)
	}
	own, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if env, err := os.ReadFile("/proc/" + strconv.Itoa(own) + "/environ"); err != nil || strings.Contains(string(env), "HOLDFAST") {
		t.Fatalf("the process has not cleared its environment, so this test shows nothing: %q, %v", env, err)
	}
	s := executor.ScopeOf(r)
	if got := w.run.Describe(s).Processes(); len(got) != 1 || got[0] != own {
		t.Errorf("it is described by the processes %v instead of %d", got, own)
	}
	if got := w.run.OwnerOf(s, own); got != executor.Own {
		t.Errorf("its own process: %d", got)
	}
	if got := w.run.OwnerOf(executor.ScopeOf(other), own); got != executor.Other {
		t.Errorf("the same, seen by another application: %d", got)
	}
	if got := w.run.OwnerOf(s, stranger.Process.Pid); got != executor.Nobody {
		t.Errorf("a process that nobody here has started: %d", got)
	}
	again := worldOf(w.dir, w.run, nil) // a restarted daemon
	expect(t, again.x.Probe(t.Context(), r), executor.Running, "are running")
	expect(t, again.x.Stop(t.Context(), r), executor.Stopped, "")
	if w.present(t, r) {
		t.Error("the process lives after the stop")
	}
	if !w.present(t, other) || stranger.ProcessState != nil {
		t.Error("somebody else's process was ended")
	}
}

// A process of unknown origin may belong to the application, depending on its age and on the processes that the start
// left.
func TestProcessAttribution(t *testing.T) {
	w := newWorld(t, "", nil)
	stranger := exec.Command("sleep", ages)
	if err := stranger.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stranger.Process.Kill(); _ = stranger.Wait() }()
	pid := stranger.Process.Pid
	expectOwner := func(what string, ctx context.Context, r executor.Resource, started uint64, want executor.Owner) {
		t.Helper()
		if got := w.x.Attribute(ctx, r, pid, started); got != want {
			t.Errorf("%s: %d, wanted %d", what, got, want)
		}
	}
	before := executor.Ticks() - 1
	r, unit := w.daemon(t, "db"), w.app(t, "unit", "exit 0", "exit 0")
	expectOwner("nothing was started", t.Context(), r, before, executor.Other)
	expectOwner("an operator hands over what runs", executor.WithHandover(t.Context()), r, before, executor.Nobody)
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	expect(t, w.x.Start(t.Context(), unit), executor.Running, "")
	after := executor.Ticks()
	expectOwner("older than a start that left a process", t.Context(), r, before, executor.Other)
	expectOwner("younger", t.Context(), r, after, executor.Nobody)
	expectOwner("older than a start that left none", t.Context(), unit, before, executor.Older)
	expectOwner("younger than that", t.Context(), unit, after, executor.Nobody)
}

// An administrator stops the application and restarts it from a shell, whether or not the group is unmanaged. It is not
// started a second time, and it is stopped with its group.
func TestManuallyRestartedApplicationIsAdopted(t *testing.T) {
	w := newWorld(t, "", nil)
	r, other := w.daemon(t, "app"), w.daemon(t, "other") // both run the same command
	// A start waits only briefly for the shell's child to execute its program, so the script waits for that.
	r.App.StartScript = executortest.Script(t, w.dir, "app.start", idle+" & echo $! >"+w.dir+"/app.pid\n"+
		"until grep -qz '^"+ages+"$' /proc/$!/cmdline; do sleep 0.01; done")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	expect(t, w.x.Start(t.Context(), other), executor.Running, "")
	byHand := func(script string) {
		t.Helper()
		if err := exec.Command(script).Run(); err != nil { // its output is discarded, so Run does not wait for the child that inherits it
			t.Fatalf("%s: %v", script, err)
		}
	}
	// The stop script removes the pid file before the process has exited, so keep the PID under a second name.
	old := executor.Resource{Name: "old"}
	if err := os.Link(w.dir+"/app.pid", w.dir+"/old.pid"); err != nil {
		t.Fatal(err)
	}
	byHand(r.App.StopScript)
	for end := time.Now().Add(20 * time.Second); w.present(t, old); runtime.Gosched() {
		if time.Now().After(end) {
			t.Fatal("the application did not end")
		}
	}
	same := exec.Command("sleep", ages) // another parent runs the same program, and waits for it
	if err := same.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = same.Process.Kill(); _ = same.Wait() }()
	expect(t, w.x.Probe(t.Context(), r), executor.Stopped, "no process")
	byHand(r.App.StartScript)
	for end := time.Now().Add(20 * time.Second); !sleeps(w.dir + "/app.pid"); runtime.Gosched() {
		if time.Now().After(end) {
			t.Fatal("the application did not start")
		}
	}
	again := worldOf(w.dir, w.run, nil)
	expect(t, again.x.Probe(t.Context(), r), executor.Running, "are running")
	pid, err := os.ReadFile(w.dir + "/app.pid")
	if err != nil {
		t.Fatal(err)
	}
	expect(t, again.x.Start(t.Context(), r), executor.Running, "are running")
	if now, err := os.ReadFile(w.dir + "/app.pid"); err != nil || string(now) != string(pid) {
		t.Errorf("it was started a second time: %s, %v", now, err)
	}
	r.App.StopScript = executortest.Script(t, w.dir, "lazy", "exit 0")
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	if w.present(t, r) || !w.present(t, other) {
		t.Errorf("after the stop it runs: %v, and the other: %v", w.present(t, r), w.present(t, other))
	}
}

// sleeps reports whether the process in the pid file has executed its program. At first it is still the shell that
// started it.
func sleeps(pidFile string) bool {
	pid, err := os.ReadFile(pidFile)
	if err != nil {
		return false
	}
	name, err := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/comm")
	return err == nil && string(name) == "sleep\n"
}
