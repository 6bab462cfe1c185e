package executortest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// ScriptDir creates a directory, for the duration of the test, in which scripts pass executor.CheckScript. The
// temporary directory is unsuitable because it is world-writable.
func ScriptDir(t testing.TB) string {
	t.Helper()
	home, _ := os.UserHomeDir()
	work, _ := os.Getwd()
	for _, parent := range []string{"/run", "/var/lib", home, work} {
		if parent == "" {
			continue
		}
		dir, err := os.MkdirTemp(parent, "holdfast-test-")
		if err != nil {
			continue
		}
		probe := filepath.Join(dir, "probe")
		err = os.WriteFile(probe, []byte("#!/bin/sh\n"), 0o700)
		if err == nil {
			err = executor.CheckScript(probe)
		}
		_ = os.Remove(probe)
		if err == nil {
			t.Cleanup(func() { _ = os.RemoveAll(dir) })
			return dir
		}
		_ = os.Remove(dir)
	}
	t.Skip("no directory is safe for scripts: set HOME to a directory of yours that lies below none that others can write")
	return ""
}

// Script writes an executable shell script into dir and returns its path.
func Script(t testing.TB, dir, name, body string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// Runner creates a runner with its own state directory. cgroups is executor.RunnerOptions.CgroupRoot.
func Runner(t testing.TB, cgroups string) *executor.Runner {
	t.Helper()
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "n1", CgroupRoot: cgroups})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}
