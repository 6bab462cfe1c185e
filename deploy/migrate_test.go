package deploy

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The test acts as drmgr and a script stands in for clmgr, so neither AIX nor a cluster is involved.
func TestDrmgrScript(t *testing.T) {
	const member, start, stop = "-cSa STATE query cluster\n", "start migration\n", "stop migration\n"
	for _, c := range []struct {
		command, clmgr string
		status         int
		says, calls    string
	}{
		{"register", "", 0, "DR_RESOURCE=pmig\n", ""},
		{"checkrelease", "", 10, "", ""},
		{"checkmigrate", "echo STABLE", 0, "", member + start + stop},
		{"checkmigrate", "exit 1", 0, "", member},
		{"checkmigrate", `[ "$1" != start ] || { printf 'ERROR: no\nleader' >&2; exit 1; }; echo STABLE`, 1, "DR_ERROR=Holdfast: ERROR: no leader\n", member + start},
		{"premigrate", "echo STABLE", 0, "", member + start},
		{"postmigrate", "echo WARNING: it says off", 0, "DR_LOG_WARNING=Holdfast: WARNING: it says off\n", member + stop},
		{"undopremigrate", "echo STABLE", 0, "", member + stop},
	} {
		root := t.TempDir()
		clmgr, calls := filepath.Join(root, "clmgr"), filepath.Join(root, "calls")
		if err := os.WriteFile(clmgr, []byte("#!/bin/sh\necho \"$*\" >>"+calls+"\n"+c.clmgr+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "aix/holdfast_migrate", c.command, "pmig")
		cmd.Env = append(os.Environ(), "CLMGR="+clmgr, "HOLDFAST_ROOT="+root, "HOLDFAST_MIGRATE_PAUSE=20")
		cmd.WaitDelay = 10 * time.Second
		out, err := cmd.Output()
		if errors.Is(err, exec.ErrWaitDelay) {
			t.Errorf("%s leaves a process that has its output open", c.command)
		}
		called, _ := os.ReadFile(calls)
		if cmd.ProcessState.ExitCode() != c.status || string(out) != c.says || strings.TrimSpace(string(called)) != strings.TrimSpace(c.calls) {
			t.Errorf("%s with %q: status %d, said %q, called %q", c.command, c.clmgr, cmd.ProcessState.ExitCode(), out, called)
		}
	}
}
