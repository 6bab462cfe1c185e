//go:build linux

package e2e

import (
	"strings"
	"testing"
)

// The name of a mounted disk changes to point to another disk, and then the daemon dies. The application is left alone,
// every node warns, and the release unmounts the real disk.
func TestMountedDiskNamePointsToAnotherDisk(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{})
	const home = "node1"
	w.place(home)
	pid := w.appPID(home)
	warns := func(want bool) func() string {
		return func() string {
			if out := w.run("node2", "clmgr", "check").Stdout; strings.Contains(out, "no longer leads to") != want {
				return out
			}
			return ""
		}
	}
	w.must(home, "sh", "-ec", "cd /shared; if [ -e app.img ]; then mv app.img real; cp real app.img; else mv app real; mkdir app; fi")
	w.killDaemons(home)
	w.await("another node warns", warns(true))
	if now := w.appPID(home); now != pid {
		t.Errorf("the application was restarted: process %s, then %s", pid, now)
	}

	w.clmgr("node2", "offline", "resource_group", group)
	if mounts := w.must(home, "cat", "/proc/self/mounts"); strings.Contains(mounts, " /app ") {
		t.Errorf("the group is offline, and its file system is still mounted:\n%s", mounts)
	}
	w.await("the warning ends", warns(false))
}
