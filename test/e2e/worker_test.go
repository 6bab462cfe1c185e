//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnusableWorkerFailsJobsAndLeavesDaemonRunning(t *testing.T) {
	long(t)
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("mounting file systems needs root")
	}
	w := begin(t, setup{noWatch: true})
	w.share("vault", 64)
	for _, n := range w.nodes {
		w.must(n, "sh", "-ec", "mkdir /run/conf; hostname >/run/conf/name")
	}
	w.clmgr("node1", "add", "backup", "conf", "STORE=/run/vault", "FILES=/run/conf", "RETRY=0")
	w.clmgr("node1", "add", "method", "hook", "TYPE=notify", "CONTACT=http://127.0.0.1:1/")
	w.clmgr("node1", "start", "backup", "conf")
	on := w.online(group)
	app, since := w.appPID(on), w.lastEvent()

	// Each node has its own mounts. The lab starts the daemon by its path on the host, which leads through a link.
	file := strings.TrimSpace(w.must("node1", "readlink", "-f", filepath.Join(*binDir, "clworker")))
	for _, n := range w.nodes {
		w.must(n, "mount", "--bind", "/dev/null", file)
	}
	daemon := filepath.Join(filepath.Dir(file), "clstrmgrd")
	for _, argv := range [][]string{
		{program("clmgr"), "start", "backup", "conf"},
		{program("clmgr"), "test", "method", "hook"},
		{program("clmgr"), "verify", "cluster"},
		{daemon, "--check"},
		{daemon, "backup"},
	} {
		r := w.run("node1", argv...)
		if out := r.Stdout + r.Stderr; !strings.Contains(out, "clworker cannot be run") || !strings.Contains(out, "Install the package") {
			t.Errorf("%q: %s", argv, out)
		}
	}

	for _, n := range w.nodes {
		w.must(n, "umount", file)
	}
	w.clmgr("node1", "start", "backup", "conf")
	if now := w.online(group); now != on || w.appPID(now) != app {
		t.Errorf("the group was on %s (process %s), and is on %s (process %s)", on, app, now, w.appPID(now))
		w.timeline(since)
	}
}
