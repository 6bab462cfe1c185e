package executor_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// A monitor's runs share a cgroup as long as each leaves it empty. If a run leaves a process behind, the process is
// killed, the cgroup is removed, and the next run gets a new one.
func TestMonitorsReuseTheirCgroup(t *testing.T) {
	r := executortest.Runner(t, "")
	if r.Cgroup() == "" {
		t.Skip("this needs a writable cgroup v2 hierarchy")
	}
	dir := executortest.ScriptDir(t)
	cgroups := func() []string {
		found, _ := filepath.Glob(filepath.Join(r.Cgroup(), "*", "*", "run", "monitor-*"))
		return found
	}
	run := func(name, body string) string {
		t.Helper()
		out := r.Run(t.Context(), executor.Command{Scope: app, Op: "monitor", Unrecorded: true, Timeout: time.Minute,
			Path: executortest.Script(t, dir, name, body+"\ngrep -o 'run/.*' /proc/self/cgroup")})
		if out.Err != nil {
			t.Fatal(out.Err)
		}
		return out.Output
	}
	first := run("first", ":")
	if second := run("second", ":"); second != first || len(cgroups()) != 1 {
		t.Errorf("the second run was in %q, the first in %q; there are %q", second, first, cgroups())
	}
	// Until the child has its own session, it would end with the script's process group and leave the cgroup empty.
	run("leaves", `setsid sleep 1000 >/dev/null 2>&1 & echo $! >`+dir+`/pid
		until [ "$(cat /proc/$!/comm)" = sleep ]; do sleep 0.01; done`)
	gone(t, readPID(t, dir+"/pid"))
	if third := run("third", ":"); third == first || len(cgroups()) != 1 {
		t.Errorf("after a run that left a process behind the next was in %q again; there are %q", third, cgroups())
	}
	r.Close()
	if left := cgroups(); len(left) > 0 {
		t.Errorf("left after the end: %q", left)
	}
}

// A program that prints more than a pipe holds can still exit, whether or not it runs long enough to get its own
// reader.
func TestFastProgramOutputIsComplete(t *testing.T) {
	r := executortest.Runner(t, "")
	dir := executortest.ScriptDir(t)
	for name, body := range map[string]string{
		"nothing": "",
		"little":  "echo well",
		"much":    "head -c 200000 /dev/zero | tr '\\0' x; echo; echo well",
		"late":    "echo before; sleep 0.1; echo well",
		"closed":  "echo well; exec >&- 2>&-; sleep 0.05",
	} {
		out := r.Run(t.Context(), executor.Command{Scope: app, Op: "monitor", Unrecorded: true, Timeout: time.Minute, Path: executortest.Script(t, dir, name, body)})
		want := "well"
		if name == "nothing" {
			want = ""
		}
		if out.Err != nil || out.LastLine() != want {
			t.Errorf("%s: the last line is %q, %v", name, out.LastLine(), out.Err)
		}
	}
}
