package deploy

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The installed programs, systemctl and /proc are stand-ins. test/e2e/upgrade_older_test.go has the real ones, but is too
// long for CI.
func TestLinuxPackagesRefuseOlderMembersAndDeadmen(t *testing.T) {
	const lastRelease, turns = "OWNER", `{"cluster": {"knows_turns": true}}`
	for name, c := range map[string]struct{ help, status, daemon, deadman, says string }{
		"the last release":             {lastRelease, turns, "", "installed", ""},
		"an older member":              {lastRelease, "{}", "", "installed", "a member that is older than"},
		"its older deadman":            {lastRelease, turns, "", "older", "systemctl kill --signal=KILL holdfast-deadman"},
		"an older release":             {"", "", "", "installed", "systemctl stop holdfast holdfast-deadman"},
		"an older release, stopped":    {"", "", "", "", ""},
		"the client is unpacked first": {"new_data", turns, "", "older", ""},
		"the server is unpacked first": {lastRelease, turns, "new_data", "older", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			write(t, root+"/usr/bin/clmgr", "#!/bin/sh\n[ $1 = help ] && exec echo "+c.help+"\necho '"+c.status+"'\n", 0o755)
			write(t, root+"/usr/bin/systemctl", "#!/bin/sh\necho 7\n", 0o755)
			write(t, root+"/usr/sbin/clstrmgrd", c.daemon, 0o755)
			write(t, root+"/usr/sbin/cldeadman", "installed", 0o755)
			if c.status != "" {
				write(t, root+"/var/run/holdfast/clstrmgrd.sock", "", 0o600)
			}
			if c.deadman != "" {
				write(t, root+"/proc/7/exe", c.deadman, 0o644)
			}
			cmd := exec.CommandContext(t.Context(), "sh", "package/preinstall", "upgrade")
			cmd.Env = append(os.Environ(), "HOLDFAST_ROOT="+root, "PATH="+root+"/usr/bin:"+os.Getenv("PATH"))
			if out, err := cmd.CombinedOutput(); (err != nil) != (c.says != "") || !strings.Contains(string(out), c.says) {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
}
