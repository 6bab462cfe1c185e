package pacemaker

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The scripts are stand-ins. Those with systemd behave like Debian's.
func TestStatusTellsWhetherTheServiceRuns(t *testing.T) {
	const redirected = `[ -z "$SYSTEMCTL_SKIP_REDIRECT" ] || `
	for name, c := range map[string]struct {
		line, script, systemctl string
		runs                    bool
	}{
		"without systemd":                    {initStatus, "exit 0", "exit 127", true},
		"stopped":                            {initStatus, "exit 3", "exit 127", false},
		"a unit that outlives its service":   {initStatus, redirected + "exit 3", "echo exited", false},
		"the same, while the service runs":   {initStatus, redirected + "exit 0", "echo exited", true},
		"a unit that keeps no pid file":      {initStatus, redirected + "exit 3", "echo running", true},
		"Heartbeat's script of a live one":   {heartbeatStatus, "echo running", "", true},
		"Heartbeat's script of a dead one":   {heartbeatStatus, "echo is not running", "", false},
		"Heartbeat's script that has broken": {heartbeatStatus, "exit 1", "", false},
	} {
		dir := t.TempDir()
		for file, text := range map[string]string{"script": c.script, "systemctl": c.systemctl} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte("#!/bin/sh\n"+text+"\n"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command("/bin/sh", "-c", c.line, filepath.Join(dir, "script"), "status")
		cmd.Env = []string{"PATH=" + dir}
		if err := cmd.Run(); (err == nil) != c.runs {
			t.Errorf("%s: %v", name, err)
		}
	}
}
