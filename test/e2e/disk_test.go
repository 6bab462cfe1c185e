//go:build linux

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// This file tests real disk faults. The repository volume is a loop device over a file in its own small file system,
// and the kernel makes it hang, crawl and refuse writes. The product's processes see the same errors as from a faulty
// disk array.

// ioControl is the mount point of version 1 of the kernel's I/O controller, if the machine has it.
const ioControl = "/sys/fs/cgroup/blkio"

// A badDisk is a raw device into which a test can inject faults.
type badDisk struct {
	t      testing.TB
	device string // the loop device, the same on all nodes
	dir    string // the file system that holds its file
	groups string // name prefix of the nodes' I/O cgroups
	number string // major:minor of the device
}

// wellAgain undoes everything that a test does to the disk. Its arguments are device, file system, cgroups and number.
const wellAgain = `well() {
  fsfreeze -u "$2" 2>/dev/null
  blockdev --setrw "$1"
  for f in "$3"*/blkio.throttle.*_bps_device; do [ -e "$f" ] && echo "$4 0" >"$f"; done
  true
}
`

// guardian creates the disk, prints its device and number, and waits for EOF on its standard input, which comes however
// the test ends. It then repairs the disk, because a process whose access hangs could not even be killed, and removes
// it once nobody has it open.
const guardian = wellAgain + `gone() {
  ! mountpoint -q "$2" || umount "$2" || return
  for g in "$3"*/; do [ ! -d "$g" ] || rmdir "$g" || return; done
}
trap '' PIPE
mkdir "$1" && image=$(mktemp "$3/carrier.XXXXXX") && truncate -s 96M "$image" && mkfs.ext4 -q -F -O ^has_journal "$image" && mount -o loop "$image" "$1"
rm -f "$image"
mountpoint -q "$1" && head -c 64M /dev/zero >"$1/volume" && device=$(losetup --find --show --direct-io=on "$1/volume") || { umount "$1"; exit 1; }
set -- "$device" "$1" "$2" "$(cat /sys/block/"${device#/dev/}"/dev)"
echo "$1 $4"
cat >/dev/null
well "$@"
losetup -d "$1"
i=0
until gone "$@" 2>/dev/null; do
  i=$((i + 1)); [ $i -lt 600 ] || exit 1
  sleep 0.1
done`

// newBadDisk creates the disk, which is removed when the test ends. Start the lab after it, so that the lab is down by
// then.
func newBadDisk(t *testing.T) *badDisk {
	t.Helper()
	d := &badDisk{t: t, dir: filepath.Join(t.TempDir(), "carrier"), groups: filepath.Join(ioControl, fmt.Sprintf("%s-%d-", *labPrefix, os.Getpid()))}
	memory := t.TempDir() // other tests may keep the machine's own disk busy, and it must not cause the hangs
	if _, err := os.Stat("/dev/shm"); err == nil {
		memory = "/dev/shm"
	}
	guard := exec.Command("sh", "-c", guardian, "sh", d.dir, d.groups, memory)
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	var said strings.Builder
	guard.Stderr = &said
	in, err := guard.StdinPipe()
	check(t, err)
	out, err := guard.StdoutPipe()
	check(t, err)
	check(t, guard.Start())
	if _, err := fmt.Fscan(out, &d.device, &d.number); err != nil {
		_ = guard.Wait()
		t.Fatalf("the disk cannot be made: %s", said.String())
	}
	t.Cleanup(func() {
		in.Close()
		if err := guard.Wait(); err != nil {
			t.Errorf("the disk %s is not taken away: %v: %s", d.device, err, said.String())
		}
	})
	return d
}

// sh runs a script on this machine, which must succeed, and returns its output.
func (d *badDisk) sh(script string, args ...string) string {
	d.t.Helper()
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		d.t.Fatalf("%s: %v: %s", script, err, said.String())
	}
	return string(out)
}

// well removes all faults from the disk.
func (d *badDisk) well() { d.sh(wellAgain+`well "$@"`, d.device, d.dir, d.groups, d.number) }

// limit throttles the reads and writes of all processes on each of the nodes, in bytes per second. Accesses queue in
// the kernel.
func (d *badDisk) limit(w *world, nodes []string, rate int) {
	d.t.Helper()
	for _, node := range nodes {
		group := d.groups + node
		if err := os.Mkdir(group, 0o755); err != nil && !os.IsExist(err) {
			d.t.Fatal(err)
		}
		for _, way := range []string{"read", "write"} {
			check(d.t, os.WriteFile(filepath.Join(group, "blkio.throttle."+way+"_bps_device"), []byte(d.number+" "+strconv.Itoa(rate)), 0))
		}
		for moveAll(w.lookAt(node).PID, group) { // a process that started meanwhile may have been missed
		}
	}
}

// moveAll moves the processes of a node, identified by its init, into a cgroup, and reports whether any was outside it.
func moveAll(init int, group string) (moved bool) {
	node, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", init))
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range all {
		if space, err := os.Readlink(process + "/ns/pid"); err != nil || space != node {
			continue
		}
		if now, err := os.ReadFile(process + "/cgroup"); err != nil || strings.Contains(string(now), "/"+filepath.Base(group)+"\n") {
			continue
		}
		moved = os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(filepath.Base(process)), 0) == nil || moved
	}
	return moved
}

// The repository disk of two nodes with a running group hangs, crawls or refuses writes, on both nodes or on the
// voter's host. No group moves, nothing starts twice, the status shows the fault, and all is well once the disk
// recovers. Then a node dies, and the other takes over using that disk.
func TestTwoNodesBadDisk(t *testing.T) {
	if _, err := os.Stat("/dev/loop-control"); os.Getuid() != 0 || err != nil {
		t.Skip("only root may make a loop device")
	}
	t.Parallel()
	disk := newBadDisk(t)
	// Avoid the fast profile: it allows only half a second, which a loop device on a busy machine sometimes takes.
	w := begin(t, setup{profile: "default", nodes: 2, fence: true, disk: disk.device})
	t.Cleanup(disk.well) // before the lab stops, or its processes could not exit
	w.clmgr("node1", "-f", "format", "repository", "repo")
	w.ask()
	w.whole()
	on := w.online(group)
	pid, boots := w.appPID(on), w.boots("node1")+w.boots("node2")
	for _, c := range []struct {
		name    string
		one     bool // only the voter's host is affected
		control bool // it needs the I/O controller
		ill     func(nodes []string)
	}{
		{"writes hang", false, false, func([]string) { disk.sh(`fsfreeze -f "$1"`, disk.dir) }},
		{"it can only be read", false, false, func([]string) { disk.sh(`blockdev --setro "$1"`, disk.device) }},
		{"each access takes four seconds on the host", true, true, func(nodes []string) { disk.limit(w, nodes, 1024) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := os.Stat(filepath.Join(ioControl, "tasks")); c.control && err != nil {
				t.Skip("there is no I/O controller of version 1 here")
			}
			w := w.sub(t)
			since, suffer := w.lastEvent(), w.nodes
			if c.one {
				suffer = []string{w.host()}
			}
			begun := time.Now()
			defer disk.well()
			c.ill(suffer)
			w.tellsOfDisk(suffer)
			t.Logf("told after %.1f s:\n%s", time.Since(begun).Seconds(), w.clmgr(suffer[0], "query", "repository", "repo"))
			time.Sleep(time.Until(begun.Add(5 * time.Second))) // longer than a lease: nothing may move
			disk.well()
			w.whole()
			if now := w.online(group); now != on || w.appPID(now) != pid {
				t.Errorf("the group was on %s (process %s), is on %s (process %s)", on, pid, now, w.appPID(now))
			}
			if now := w.boots("node1") + w.boots("node2"); now != boots {
				t.Errorf("a node was reset: %d boots, were %d", now, boots)
			}
			for _, kind := range []string{"node_lost", "node_dead", "node_fence", "rg_move"} {
				if e := w.find(since, kind, ""); e != nil {
					t.Errorf("%s: %s", e.Kind, e.Sentence)
				}
			}
			w.timeline(since)
		})
	}
	for _, o := range w.outages() { // a late answer is fine on a busy machine, but not one from another process
		if o.Before.Node != o.After.Node || o.Before.PID != o.After.PID {
			t.Errorf("the application was started again: %+v", o)
		}
	}
	w.ask()
	check(t, w.Crash(w.ctx(), on))
	next := w.elsewhere(on)
	w.answersFrom(next)
	t.Logf("%s has crashed, %s serves after %.1f s", on, next, w.lastOutage(on).Seconds())
}

// tellsOfDisk waits until these nodes report the volume as faulty, and the cluster does not count on a missing vote.
func (w *world) tellsOfDisk(suffer []string) {
	w.t.Helper()
	w.await("the ill disk is told of", func() string {
		for _, n := range w.nodes {
			st, err := w.status(n)
			if err != nil || st.Cluster.Repository == nil {
				return n + " says nothing"
			}
			text, ill := st.Cluster.Repository.Sentence, slices.Contains(suffer, n)
			if told := strings.Contains(text, "cannot reach the volume") || strings.Contains(text, "do not arrive"); told != ill {
				return n + " says: " + text
			}
			if !ill && st.Cluster.Repository.Host != n {
				return n + " does not run the repository voter yet"
			}
			// Only the leader hears from the voter directly. Any other node that cannot reach the volume counts its
			// vote as missing.
			if q := st.Cluster.Quorum; st.Cluster.State != api.ClusterStable || !q.Have || n == st.Cluster.Leader && (q.Alive == q.Voters) != (len(suffer) < len(w.nodes)) {
				return fmt.Sprintf("%s: the cluster is %s, %+v", n, st.Cluster.State, q)
			}
		}
		return ""
	})
}
