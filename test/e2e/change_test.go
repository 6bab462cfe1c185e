//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

const twoGroups = `
file_systems:
  - {name: data, device: /shared/app.img, mount_point: /data, type: ext4, options: loop}
application_controllers:
  - {name: ghost, start_script: /ha/none, stop_script: /bin/true}
resource_groups:
  - {name: first, nodes: [node1, node2], startup: OHN, failover: FNPN, fallback: NFB, file_systems: [data]}
  - {name: second, nodes: [node2, node3], startup: OHN, failover: FNPN, fallback: NFB}
`

// A file system is removed from a group whose holder is cut off, and added to a group on the other side. The majority
// accepts the change, but the old holder has not heard of it. The watcher must never see the file system mounted on two
// nodes.
func TestChangeNeverGivesResourceToTwoNodes(t *testing.T) {
	t.Parallel()
	need(t, "mkfs.ext4")
	w := begin(t, setup{body: twoGroups})
	w.onlineOn("first", "node1")
	w.onlineOn("second", "node2")

	// The failure is reported by the command itself, by explain, and by the next query.
	w.refused("node3", 1, []string{"application ghost could not be acquired on node node1", "/ha/none"}, "modify", "resource_group", "first", "APPLICATIONS=ghost")
	if out := w.clmgr("node2", "explain", "first"); !strings.Contains(out, "application ghost could not be acquired on node node1") {
		t.Errorf("explain: %s", out)
	}
	w.clmgr("node3", "modify", "resource_group", "first", "APPLICATIONS=")

	// Do it in one step, on a healthy cluster.
	w.clmgr("node2", "--stage", "modify", "resource_group", "first", "FILESYSTEM=")
	w.clmgr("node2", "--stage", "modify", "resource_group", "second", "FILESYSTEM=data")
	w.refused("node2", 1, []string{"node node1 holds it with group first", "take it out of group first first"}, "sync", "cluster", "FORCE=yes")
	w.clmgr("node2", "undo")

	check(t, w.Cut(w.ctx(), "node1", "", lab.Both))
	w.await("the other side can change the definition", func() string {
		r := w.run("node2", "clmgr", "--yes", "modify", "resource_group", "first", "FILESYSTEM=", "--no-wait")
		return r.Stderr
	})
	if v := w.run("node1", "mount").Stdout; strings.Contains(v, "/data") { // otherwise this machine was slow, and node1 has released it by itself
		r := w.run("node2", "clmgr", "modify", "resource_group", "second", "FILESYSTEM=data")
		if r.Code != 0 {
			w.expect("giving it away", r, 1, "group first has lost it", "node node1 has not said yet")
		}
	}
	w.await("it can be given away once node1 has let go of it", func() string {
		return w.run("node2", "clmgr", "modify", "resource_group", "second", "FILESYSTEM=data").Stderr
	})
	w.await("the file system is on node2", func() string {
		if strings.Contains(w.must("node2", "mount"), "/data") {
			return ""
		}
		return "it is not mounted"
	})
	check(t, w.Heal(w.ctx(), "node1"))
	w.whole()
	w.onlineOn("second", "node2")

	// Finally, do it the usual way: remove it from one group, and add it to the other once it is released.
	w.clmgr("node1", "modify", "resource_group", "second", "FILESYSTEM=")
	if strings.Contains(w.must("node2", "mount"), "/data") {
		t.Error("the command has ended, and the file system is still mounted")
	}
	w.clmgr("node1", "modify", "resource_group", "first", "FILESYSTEM=data")
}

// A device change stops the application and starts it on the new device. If the start fails, repeating the command
// later completes the change, and monitoring resumes.
func TestRepeatingFailedChangeCompletesIt(t *testing.T) {
	t.Parallel()
	need(t, "mkfs.ext4")
	w := begin(t, setup{share: map[string]string{
		"start.sh": "[ -e /shared/broken ] && exit 1\ncd /data; setsid sleep 50000 </dev/null >log 2>&1 &\necho $! >/run/app.pid; echo start >>/shared/calls\n",
		"stop.sh":  "kill $(cat /run/app.pid) && echo stop >>/shared/calls; : >/run/app.pid\n",
	}, body: `
file_systems:
  - {name: data, device: /shared/app.img, mount_point: /data, type: ext4, options: loop}
application_monitors:
  - {name: mon, type: process, pid_file: /run/app.pid}
application_controllers:
  - {name: app, start_script: /bin/sh, start_args: [/shared/start.sh], stop_script: /bin/sh, stop_args: [/shared/stop.sh], monitors: [mon]}
resource_groups:
  - {name: g, nodes: [node1, node2], startup: OHN, failover: FNPN, fallback: NFB, file_systems: [data], applications: [app]}
`})
	w.onlineOn("g", "node1")
	calls := func(want string) {
		t.Helper()
		w.await("the scripts have run: "+want, func() string {
			if got := strings.Join(strings.Fields(w.must("node1", "cat", "/shared/calls")), " "); got != want {
				return got
			}
			return ""
		})
	}
	change := []string{"--yes", "modify", "file_system", "data", "DEVICE=/shared/new.img"}
	w.refused("node2", 1, []string{"nothing was changed or stopped", "/shared/new.img"}, change...)
	w.must("node1", "truncate", "-s", "32M", "/shared/new.img") // it exists, but has no file system
	w.refused("node2", 1, []string{"nothing was changed or stopped", "/shared/new.img"}, change...)
	calls("start")

	w.must("node1", "sh", "-c", "mkfs.ext4 -qF /shared/new.img && touch /shared/broken")
	w.refused("node2", 1, []string{"application app did not start again", "repeat the command"}, change...)
	calls("start stop")
	w.expect("the check", w.run("node2", "clmgr", "check"), 2, "CRITICAL")

	w.must("node1", "rm", "/shared/broken")
	w.clmgr("node2", change...)
	calls("start stop start")
	w.must("node1", "sh", "-c", "kill -9 $(cat /run/app.pid) && : >/shared/calls")
	w.await("the monitor has started it again", func() string {
		if !strings.Contains(w.must("node1", "cat", "/shared/calls"), "start") {
			return "not yet"
		}
		return ""
	})
}
