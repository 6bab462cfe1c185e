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

// Bad disks for real: the repository volume is a loop device over a file in a small file system of its own, and the kernel makes it hang,
// crawl and refuse writes. What the product's processes get is what an ill disk array gives them.

// ioControl is where version 1 of the kernel's I/O controller is mounted, where there is one.
const ioControl = "/sys/fs/cgroup/blkio"

// A badDisk is a raw device that a test can make ill.
type badDisk struct {
	t      testing.TB
	device string // the loop device, the same on all nodes
	dir    string // the file system that carries its file
	groups string // beginning of the names of the nodes' I/O cgroups
	number string // major:minor of the device
}

// wellAgain undoes all that a test does to the disk: device, file system, cgroups, number.
const wellAgain = `well() {
  fsfreeze -u "$2" 2>/dev/null
  blockdev --setrw "$1"
  for f in "$3"*/blkio.throttle.*_bps_device; do [ -e "$f" ] && echo "$4 0" >"$f"; done
  true
}
`

// guardian makes the disk, says its device and number, and waits for the end of its standard input, which comes with the end of the test,
// however that ends: a process whose access hangs could not even be killed. Then it makes the disk well, and takes it away when nobody has it
// open any more.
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

// newBadDisk makes the disk. Its end is that of the test; the lab must be begun after it, so that it is down by then.
func newBadDisk(t *testing.T) *badDisk {
	t.Helper()
	d := &badDisk{t: t, dir: filepath.Join(t.TempDir(), "carrier"), groups: filepath.Join(ioControl, fmt.Sprintf("%s-%d-", *labPrefix, os.Getpid()))}
	memory := t.TempDir() // the machine's own disk may be busy with other tests, and is not to be what hangs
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

// sh runs a script on this machine, which must succeed, and returns what it wrote.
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

// well makes the disk as it was.
func (d *badDisk) well() { d.sh(wellAgain+`well "$@"`, d.device, d.dir, d.groups, d.number) }

// limit bounds what all processes of each of the nodes may read and write, in bytes a second. An access waits for its turn in the kernel.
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
		for moveAll(w.lookAt(node).PID, group) { // one that began meanwhile may have been missed
		}
	}
}

// moveAll puts the processes of a node, which is told by its init, into a cgroup, and says whether there was any outside.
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

// Two nodes with a running group get an ill repository disk: it hangs, crawls or refuses writes, on both or on the one that hosts the
// voter. No group moves, nothing starts twice, the state says what is wrong, and all is well when the disk is. Then a node dies, and the other
// takes over by that disk.
func TestTwoNodesBadDisk(t *testing.T) {
	if _, err := os.Stat("/dev/loop-control"); os.Getuid() != 0 || err != nil {
		t.Skip("only root may make a loop device")
	}
	t.Parallel()
	disk := newBadDisk(t)
	// Not the fast profile: a loop device on a busy machine takes half a second now and then, which is all that it allows.
	w := begin(t, setup{profile: "default", nodes: 2, fence: true, disk: disk.device})
	t.Cleanup(disk.well) // before the lab ends: its processes could not
	w.clmgr("node1", "-f", "format", "repository", "repo")
	w.ask()
	w.whole()
	on := w.online(group)
	pid, boots := w.appPID(on), w.boots("node1")+w.boots("node2")
	for _, c := range []struct {
		name    string
		one     bool // only the voter's host suffers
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
	for _, o := range w.outages() { // a busy machine may answer late; another process may not answer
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

// tellsOfDisk waits until these nodes say that the volume is ill there, and the cluster counts on no vote that is not there.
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
			// Only the leader hears the voter itself: another node that does not reach the volume counts its vote as missing.
			if q := st.Cluster.Quorum; st.Cluster.State != api.ClusterStable || !q.Have || n == st.Cluster.Leader && (q.Alive == q.Voters) != (len(suffer) < len(w.nodes)) {
				return fmt.Sprintf("%s: the cluster is %s, %+v", n, st.Cluster.State, q)
			}
		}
		return ""
	})
}
