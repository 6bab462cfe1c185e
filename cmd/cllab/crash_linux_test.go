package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

func TestPauseStopsEverything(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	must(t, l, "node1", "sh", "-c", "for i in 1 2 3; do "+strings.Join(helper("tree", "3"), " ")+" >/dev/null 2>&1 & done")
	init := nodeStatus(t, l, "node1").PID
	for range 5 {
		check(t, l.Pause(t.Context(), "node1"))
		before, err := descendants(init)
		check(t, err)
		if len(before) < 4 {
			t.Fatalf("processes: %v", before)
		}
		for _, pid := range before {
			if activityOf(pid) == active {
				t.Errorf("process %d is in state %c", pid, processState(pid))
			}
		}
		if st := nodeStatus(t, l, "node1"); st.State != lab.StatePaused {
			t.Errorf("the node is %s", st.State)
		}
		again, err := descendants(init)
		check(t, err)
		if !slices.Equal(before, again) {
			t.Errorf("processes came or went in a paused node: %v, then %v", before, again)
		}
		check(t, l.Resume(t.Context(), "node1"))
		must(t, l, "node1", "true")
	}
	if err := l.Resume(t.Context(), "node1"); err == nil {
		t.Error("a node that is not paused was resumed")
	}
}

// A process that was stopped before a pause stays stopped after it.
func TestResumeKeepsStoppedProcessesStopped(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	pid := strings.TrimSpace(must(t, l, "node1", "sh", "-c", "sleep 1000 >/dev/null 2>&1 & kill -STOP $!; echo $!"))
	state := func() string {
		return strings.Fields(must(t, l, "node1", "cat", "/proc/"+pid+"/stat"))[2]
	}
	eventually(t, "the process is stopped", func() bool { return state() == "T" })
	check(t, l.Pause(t.Context(), "node1"))
	check(t, l.Resume(t.Context(), "node1"))
	if s := state(); s != "T" {
		t.Errorf("state %s", s)
	}
}

func TestCrashReleasesEverythingAtOnce(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2})
	startApp(t, l, "node1", ":8080")
	must(t, l, "node1", helper("addr-add", "10.77.1.100/24", "eth0")...)
	init := nodeStatus(t, l, "node1").PID
	all, err := descendants(init)
	check(t, err)
	check(t, l.Crash(t.Context(), "node1"))
	for _, pid := range all {
		if s := processState(pid); s != 0 {
			t.Errorf("process %d lives, state %c", pid, s)
		}
	}
	if st := nodeStatus(t, l, "node1"); st.State != lab.StateDown || st.PID != 0 {
		t.Errorf("status: %+v", st)
	}
	if err := l.Crash(t.Context(), "node1"); err == nil {
		t.Error("a node that is down crashed")
	}
	if out := must(t, l, lab.ClientNode, "cat", "/proc/self/net/dev"); strings.Contains(out, "p1n1") {
		t.Errorf("the client sees the switch: %s", out)
	}
	check(t, l.Boot(t.Context(), "node1"))
	if err := l.Boot(t.Context(), "node1"); err == nil {
		t.Error("a node that is up was booted")
	}
	startApp(t, l, "node1", ":8080") // its lock is free, so the old copy is gone
}

// A client that had a connection to a crashed node hears nothing: no reset, no end of file.
func TestCrashIsSilent(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2})
	startApp(t, l, "node1", ":8080")
	done := make(chan lab.Result, 1)
	go func() {
		r, _ := l.Run(t.Context(), "node2", helper("converse", "10.77.1.1:8080", "/shared/connected")...)
		done <- r
	}()
	eventually(t, "the connection stands", func() bool { _, err := os.Stat(l.SharedPath("connected")); return err == nil })
	check(t, l.Crash(t.Context(), "node1"))
	if r := <-done; r.Stdout != "silence\n" {
		t.Errorf("the client: %+v", r)
	}
}

func TestCrashReleasesDisks(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root has loop devices")
	}
	mkfs, err := exec.LookPath("mkfs.ext4")
	if err != nil {
		t.Skip("mkfs.ext4 is not installed")
	}
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2})
	image := l.SharedPath("disk.img")
	check(t, os.WriteFile(image, nil, 0o644))
	check(t, os.Truncate(image, 16<<20))
	if out, err := exec.Command(mkfs, "-q", image).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	shared := filepath.Dir(image)
	for i := range 6 {
		node := lab.NodeName(i%2 + 1)
		must(t, l, node, "sh", "-c", "mkdir -p /data && mount -o loop /shared/disk.img /data && touch /data/"+strconv.Itoa(i))
		if len(loopsOf(shared)) != 1 {
			t.Errorf("loop devices of the lab: %v", loopsOf(shared))
		}
		check(t, l.Crash(t.Context(), node))
		if found := loopsOf(shared); len(found) != 0 {
			t.Errorf("crash %d returned while %v was in use", i, found)
		}
		check(t, l.Boot(t.Context(), node))
	}
	// An unmounted device is removed with the lab, even when the supervisor is killed.
	must(t, l, "node1", "losetup", "-f", "/shared/disk.img")
	st, err := l.Status(t.Context())
	check(t, err)
	check(t, unix.Kill(st.PID, unix.SIGKILL))
	eventually(t, "the loop device is free", func() bool { return len(loopsOf(shared)) == 0 })
}

// Another process may get the number of a node's loop device between the node's crash and the check of its disks. And a
// node may have mounted one of the host's.
func TestCrashSparesLoopDevicesOfOthers(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root has loop devices")
	}
	home := t.TempDir()
	dir := filepath.Join(home, lab.SharedDir)
	check(t, os.Mkdir(dir, 0o755))
	check(t, os.WriteFile(dir+"/disk.img", make([]byte, 1<<20), 0o644))
	out, err := exec.Command("losetup", "--find", "--show", dir+"/disk.img").Output()
	check(t, err)
	device := strings.TrimSpace(string(out))
	t.Cleanup(func() { check(t, clearLoop(device)) })
	number, err := os.ReadFile("/sys/block/" + filepath.Base(device) + "/dev")
	check(t, err)
	former := disk{number: strings.TrimSpace(string(number)), serial: "0\n"}
	check(t, awaitDisks([]disk{former}, home, time.Second))
	check(t, awaitDisks([]disk{diskAt(former.number)}, t.TempDir(), time.Second))
	if len(loopsOf(dir)) != 1 {
		t.Errorf("%s was detached", device)
	}
}

// A lab may run for days, so each boot must release its resources when it ends.
func TestManyBootsLeakNothing(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2, Fence: true})
	st, err := l.Status(t.Context())
	check(t, err)
	files := func() int {
		list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", st.PID))
		check(t, err)
		return len(list)
	}
	var before int
	for i := range 12 {
		check(t, l.Crash(t.Context(), "node1"))
		check(t, l.Boot(t.Context(), "node1"))
		must(t, l, "node1", "true")
		if i == 1 {
			before = files()
		}
	}
	// It closes the files of a command after it has answered.
	eventually(t, fmt.Sprintf("the supervisor is back at %d open files", before), func() bool { return files() <= before+2 })
}

func TestRebootInsideIsAReset(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("a user namespace does not give the right to reboot in every kernel")
	}
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1, RebootDelay: 50 * time.Millisecond})
	before := nodeStatus(t, l, "node1").BootID
	_, _ = l.Run(t.Context(), "node1", helper("reboot")...)
	eventually(t, "the node boots again", func() bool {
		st := nodeStatus(t, l, "node1")
		return st.State == lab.StateUp && st.BootID != before
	})
}

func TestWatchdog(t *testing.T) {
	const quick = 100 * time.Millisecond
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2, RebootDelay: quick})
	watchdog := func(steps ...string) string {
		out := must(t, l, "node1", helper(append([]string{"watchdog"}, steps...)...)...)
		eventually(t, "the supervisor sees the close", func() bool { return !nodeStatus(t, l, "node1").Watchdog.Open })
		return out
	}
	boots := func() int { return nodeStatus(t, l, "node1").Boots }
	comesBack := func(what string, boots int) {
		t.Helper()
		eventually(t, what+": the node boots again", func() bool {
			st := nodeStatus(t, l, "node1")
			return st.Boots == boots+1 && st.State == lab.StateUp
		})
	}
	n := boots()

	// The effective timeout is reported back; petting keeps the node alive; the magic character stops the timer.
	out := watchdog("open", "G", "T900000", "T3000", "G", "second", "pet3500", "V", "close")
	if out != "G60000\nT600000\nT3000\nG3000\n" {
		t.Errorf("answers: %q", out)
	}
	if st := nodeStatus(t, l, "node1").Watchdog; st.Open || st.Running || boots() != n {
		t.Errorf("closed with the magic character: %+v, boots %d", st, boots())
	}

	// Any other close pets once more, and the timer keeps running.
	watchdog("open", "T2000", "V", "P", "close", "exit")
	if st := nodeStatus(t, l, "node1").Watchdog; !st.Running && st.Fired == 0 {
		t.Error("the timer stopped at a close without the magic character")
	}
	comesBack("closed without magic", n)

	// Nobody pets. A timeout that is too short becomes the shortest.
	n = boots()
	r, err := l.Run(t.Context(), "node1", helper("watchdog", "open", "T1", "hold")...)
	if err == nil || r.Code != lab.ExitLab {
		t.Errorf("no pet: %+v, %v", r, err)
	}
	comesBack("not petted", n)
	kinds := events(t, l, "node1")
	if i := slices.IndexFunc(kinds, func(e lab.Event) bool { return e.Kind == "watchdog" }); i < 0 || kinds[i].Took <= 0 {
		t.Errorf("events: %+v", kinds)
	}
	if !slices.ContainsFunc(kinds, func(e lab.Event) bool { return strings.Contains(e.Detail, "no pet for 100ms") }) {
		t.Errorf("the shortest timeout was not in force: %+v", kinds)
	}
	if st := nodeStatus(t, l, "node1").Watchdog; st.Fired != 2 || st.Running || st.Timeout != time.Minute {
		t.Errorf("after the boot: %+v", st)
	}

	// Reopening a running timer pets it and takes it over.
	n = boots()
	watchdog("open", "T20000", "close")
	watchdog("open", "pet100", "V", "close")
	if st := nodeStatus(t, l, "node1").Watchdog; st.Running || boots() != n {
		t.Errorf("after the second opening: %+v, boots %d", st, boots())
	}

	// A paused node is reset all the same, and ordered resets come at once.
	go func() { _, _ = l.Run(t.Context(), "node1", helper("watchdog", "open", "T3000", "pet100000")...) }()
	eventually(t, "the timer runs", func() bool { return nodeStatus(t, l, "node1").Watchdog.Timeout == 3*time.Second })
	check(t, l.Pause(t.Context(), "node1"))
	comesBack("paused", n)
	_, _ = l.Run(t.Context(), "node1", helper("watchdog", "open", "K", "hold")...)
	comesBack("ordered", n+1)
	if st := nodeStatus(t, l, "node2"); st.Boots != 1 {
		t.Errorf("node2 was booted %d times", st.Boots)
	}
}

func TestWatchdogWithoutAutoBoot(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1, NoAutoBoot: true, RebootDelay: time.Millisecond})
	_, _ = l.Run(t.Context(), "node1", helper("watchdog", "open", "K", "hold")...)
	eventually(t, "the node is down", func() bool { return nodeStatus(t, l, "node1").State == lab.StateDown })
	check(t, l.Boot(t.Context(), "node1"))
}

func TestFencing(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Fence: true, RebootDelay: time.Hour})
	fence := func(action, plug string, more ...string) int {
		t.Helper()
		r, err := l.RunInput(t.Context(), "node1", "action="+action+"\nplug="+plug+"\n"+strings.Join(more, "\n"), "cllab", "fence")
		check(t, err)
		return r.Code
	}
	expect := func(want int, action, plug string, more ...string) {
		t.Helper()
		if got := fence(action, plug, more...); got != want {
			t.Errorf("%s %s: exit status %d, want %d", action, plug, got, want)
		}
	}
	expect(0, "monitor", "")
	expect(0, "status", "node2")
	expect(0, "off", "node2")
	if st := nodeStatus(t, l, "node2"); st.State != lab.StateOff || st.PID != 0 {
		t.Errorf("after off: %+v", st)
	}
	expect(0, "off", "node2")
	expect(2, "status", "node2")
	expect(0, "on", "node2")
	expect(0, "status", "node2")
	must(t, l, "node2", "true")
	// A crashed node has power until it is switched off, which also cancels a pending boot.
	check(t, l.Crash(t.Context(), "node2"))
	expect(0, "status", "node2")
	expect(0, "off", "node2")
	expect(2, "status", "node2")
	expect(0, "reboot", "node2")
	expect(1, "off", "node9")
	expect(1, "explode", "node2")
	expect(1, "off", "")
	expect(0, "metadata", "")
	// A node may switch itself off; its command then ends with it.
	if r, err := l.RunInput(t.Context(), "node3", "action=off\nplug=node3\n", "cllab", "fence"); err == nil {
		t.Errorf("node3 fenced itself and answered %+v", r)
	}
	eventually(t, "node3 is off", func() bool { return nodeStatus(t, l, "node3").State == lab.StateOff })

	check(t, l.PowerReach(t.Context(), "node1", false))
	expect(1, "off", "node2", "power_timeout=0.2")
	check(t, l.PowerReach(t.Context(), "", true))
	check(t, l.PowerDelay(t.Context(), 300*time.Millisecond))
	expect(1, "status", "node2", "power_timeout=0.1")
	expect(0, "status", "node2", "power_timeout=10")
}

func TestFenceAgentByItsName(t *testing.T) {
	link := filepath.Join(t.TempDir(), "fence_cllab")
	check(t, os.Symlink(program, link))
	cmd := exec.Command(link)
	cmd.Stdin = strings.NewReader("action=metadata\n")
	out, err := cmd.Output()
	if err != nil || !bytes.Contains(out, []byte(`<resource-agent name="fence_cllab"`)) {
		t.Errorf("%v: %s", err, out)
	}
}

// The programs of these tests lie in their directory as go install leaves them, without links.
func TestFenceAgentNeedsNoLinkOnTheMachine(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Fence: true, RebootDelay: time.Hour})
	r, err := l.RunInput(t.Context(), "node1", "action=off\nplug=node2\n", binPoint+"/fence_cllab")
	check(t, err)
	if st := nodeStatus(t, l, "node2"); r.Code != 0 || st.State != lab.StateOff {
		t.Errorf("the agent answered %+v, and node2 is %s", r, st.State)
	}
	if _, err := os.Lstat(filepath.Join(filepath.Dir(program), "fence_cllab")); err == nil {
		t.Error("the lab has changed the directory of the programs")
	}
}

func TestDaemonsAreRestarted(t *testing.T) {
	l := startLab(t, lab.Options{Bare: true, Nodes: 1})
	running := func() (agent, deadman lab.DaemonStatus) {
		st := nodeStatus(t, l, "node1")
		return st.Agent, st.Deadman
	}
	eventually(t, "both run", func() bool { a, d := running(); return a.PID != 0 && d.PID != 0 })
	var out string
	eventually(t, "the deadman has printed its arguments", func() bool {
		out = must(t, l, "node1", "cat", "/var/log/holdfast/cldeadman.out")
		return strings.HasSuffix(out, "\n")
	})
	if !strings.Contains(out, "/run/holdfast/watchdog.sock") {
		t.Errorf("arguments of the deadman: %q", out)
	}
	first, deadman := running()
	check(t, l.Kill(t.Context(), "node1", "agent"))
	eventually(t, "the agent runs again", func() bool { a, _ := running(); return a.PID != 0 && a.PID != first.PID && a.Starts == 2 })
	if _, d := running(); d != deadman {
		t.Errorf("the deadman was %+v, is %+v", deadman, d)
	}
	check(t, l.Pause(t.Context(), "node1", "agent", "deadman"))
	a, d := running()
	for _, pid := range []int{a.PID, d.PID} {
		eventually(t, "the daemon is stopped", func() bool {
			return strings.Fields(must(t, l, "node1", "cat", fmt.Sprintf("/proc/%d/stat", pid)))[2] == "T"
		})
	}
	check(t, l.Resume(t.Context(), "node1", "deadman", "agent"))
	// A paused node's daemons die too, and are restarted when it resumes.
	check(t, l.Pause(t.Context(), "node1"))
	a, _ = running()
	check(t, l.Kill(t.Context(), "node1", "agent"))
	check(t, l.Resume(t.Context(), "node1"))
	eventually(t, "the agent runs again", func() bool { b, _ := running(); return b.PID != 0 && b.PID != a.PID })
	if err := l.Kill(t.Context(), "node1", "init"); err == nil {
		t.Error("kill init was taken")
	}
}

// takeOver makes a node hold the service address and answer there.
func takeOver(t *testing.T, l *lab.Lab, node string) {
	t.Helper()
	must(t, l, node, helper("addr-add", "10.77.1.100/24", "eth0")...)
	startApp(t, l, node, "10.77.1.100:8080")
	must(t, l, node, helper("announce", "10.77.1.100", "eth0")...)
}
