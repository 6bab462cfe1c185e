package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// A lab leaves nothing behind, however it ends.
func TestLabLeavesNothingBehind(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(t *testing.T, l *lab.Lab, supervisor, keeper int)
	}{
		{"down", func(t *testing.T, l *lab.Lab, _, _ int) { check(t, l.Down(t.Context(), true)) }},
		{"supervisor killed", func(t *testing.T, _ *lab.Lab, supervisor, _ int) { check(t, unix.Kill(supervisor, unix.SIGKILL)) }},
		{"supervisor terminated", func(t *testing.T, _ *lab.Lab, supervisor, _ int) { check(t, unix.Kill(supervisor, unix.SIGTERM)) }},
		{"keeper killed", func(t *testing.T, l *lab.Lab, _, keeper int) {
			check(t, unix.Kill(keeper, unix.SIGKILL))
			check(t, l.Down(t.Context(), true)) // what the keeper would have swept
			check(t, commandDown(l))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := startLab(t, lab.Options{NoDaemons: true, Networks: 2, Fence: true})
			must(t, l, "node1", "sh", "-c", "mkdir -p /sys/fs/cgroup/deep/er; sleep 1000 >/dev/null 2>&1 &")
			must(t, l, "node2", helper("mount", "/run/x")...)
			check(t, l.Pause(t.Context(), "node3"))
			st, err := l.Status(t.Context())
			check(t, err)
			pids := []int{st.PID}
			for _, n := range st.Nodes {
				below, err := descendants(n.PID)
				check(t, err)
				pids = append(pids, below...)
			}
			c.end(t, l, st.PID, parentOf(t, st.PID))
			eventually(t, "all processes are gone", func() bool {
				return !slices.ContainsFunc(pids, func(pid int) bool { s := processState(pid); return s != 0 && s != 'Z' })
			})
			eventually(t, "the cgroups are gone", func() bool {
				_, err := os.Stat(st.Config.CgroupRoot)
				return st.Config.CgroupRoot == "" || errors.Is(err, os.ErrNotExist)
			})
			mounts, err := readMounts("self")
			check(t, err)
			for _, m := range mounts {
				if strings.HasPrefix(m.point, l.Dir) {
					t.Errorf("mount left: %+v", m)
				}
			}
			if _, err := l.Status(t.Context()); !errors.Is(err, lab.ErrNotRunning) {
				t.Errorf("status after the end: %v", err)
			}
			// The name can be used again as soon as the keeper has ended. The lab is down, so Down only waits for that.
			check(t, l.Down(t.Context(), true))
			again := startLab(t, lab.Options{NoDaemons: true, Nodes: 1, BaseDir: filepath.Dir(l.Dir)})
			must(t, again, "node1", "true")
		})
	}
}

func commandDown(l *lab.Lab) error {
	cmd := exec.Command(program, "down", "--keep")
	cmd.Env = append(os.Environ(), "HOLDFAST_LAB_DIR="+filepath.Dir(l.Dir))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func parentOf(t *testing.T, pid int) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	check(t, err)
	n, err := strconv.Atoi(strings.Fields(string(b[bytes.LastIndexByte(b, ')')+2:]))[1])
	check(t, err)
	return n
}

// If two callers start a lab of the same name at once, one succeeds and the other gets the reason.
func TestConcurrentUpStartsOneLab(t *testing.T) {
	base := t.TempDir()
	results := make(chan error, 2)
	for range 2 {
		go func() {
			_, err := lab.Up(t.Context(), lab.Options{Binary: program, NoDaemons: true, BaseDir: base})
			results <- err
		}()
	}
	first, second := <-results, <-results
	if first != nil {
		first, second = second, first
	}
	if first != nil || second == nil || !strings.Contains(second.Error(), "already running") {
		t.Errorf("%v, %v", first, second)
	}
	l := lab.Open(filepath.Join(base, "lab"))
	must(t, l, "node3", "true")
	check(t, l.Down(t.Context(), false))
}

func TestLabEndsWithItsProcess(t *testing.T) {
	owner := exec.Command("sleep", "1000")
	check(t, owner.Start())
	base := t.TempDir()
	cmd := exec.Command(program, "up", "--no-daemons", "--nodes=1", "--tie="+strconv.Itoa(owner.Process.Pid))
	cmd.Env = append(os.Environ(), "HOLDFAST_LAB_DIR="+base)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	l := lab.Open(filepath.Join(base, "lab"))
	must(t, l, "node1", "true")
	check(t, owner.Process.Kill())
	_ = owner.Wait()
	eventually(t, "the lab is down", func() bool {
		_, err := l.Status(t.Context())
		return errors.Is(err, lab.ErrNotRunning)
	})
	check(t, l.Down(t.Context(), false)) // waits for its last process
}

func TestSeveralLabsSideBySide(t *testing.T) {
	base := t.TempDir()
	var labs []*lab.Lab
	for _, name := range []string{"a", "b"} {
		l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2, Name: name, BaseDir: base})
		startApp(t, l, "node2", ":8080", "--data=/run/data")
		labs = append(labs, l)
	}
	for _, l := range labs {
		if !becomesReachable(t, l, "10.77.1.2:8080") {
			t.Errorf("%s: node1 does not reach node2", l.Dir)
		}
	}
	check(t, labs[0].Crash(t.Context(), "node2"))
	if reaches(t, labs[0], "10.77.1.2:8080") || !becomesReachable(t, labs[1], "10.77.1.2:8080") {
		t.Error("the labs are not apart")
	}
	if _, err := lab.Up(t.Context(), lab.Options{Binary: program, NoDaemons: true, Name: "b", BaseDir: base}); err == nil ||
		!strings.Contains(err.Error(), "already running") {
		t.Errorf("a second lab of one name: %v", err)
	}
}

func TestThirtyTwoNodes(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 32, Networks: 2})
	startApp(t, l, "node32", ":8080", "--data=/run/data")
	if !becomesReachable(t, l, "10.77.2.32:8080") {
		t.Error("node1 does not reach node32")
	}
	st, err := l.Status(t.Context())
	check(t, err)
	for _, n := range st.Nodes {
		if n.State != lab.StateUp {
			t.Errorf("%s is %s", n.Name, n.State)
		}
	}
}

func TestUpReportsMissingPrerequisites(t *testing.T) {
	alone := filepath.Join(t.TempDir(), "cllab")
	b, err := os.ReadFile(program)
	check(t, err)
	check(t, os.WriteFile(alone, b, 0o755))
	run := func(args ...string) (int, string) {
		cmd := exec.Command(alone, append([]string{"up"}, args...)...)
		cmd.Env = append(os.Environ(), "HOLDFAST_LAB_DIR="+filepath.Join(t.TempDir(), "labs"))
		out, err := cmd.CombinedOutput()
		return exitCode(err), string(out)
	}
	for _, c := range []struct {
		args []string
		code int
		want []string
	}{
		{[]string{"--cluster=/no/such.yaml"}, 1, []string{"cldeadman is missing", "clstrmgrd is missing", "clmgr is missing", "/no/such.yaml"}},
		{[]string{"--nodes=0"}, 2, []string{"--nodes 0: want 1 to"}},
		{[]string{"--nodes=65"}, 2, []string{"--nodes 65"}},
		{[]string{"--networks=9"}, 2, []string{"--networks 9"}},
		{[]string{"--name=../x"}, 2, []string{"lab name"}},
		{[]string{"--subnet=10.300"}, 2, []string{"--subnet"}},
		{[]string{"--profile=quick"}, 2, []string{"--profile"}},
		{[]string{"--colour"}, 2, []string{"unknown flag"}},
	} {
		code, out := run(c.args...)
		if code != c.code {
			t.Errorf("up %v: exit status %d, want %d: %s", c.args, code, c.code, out)
		}
		for _, w := range c.want {
			if !strings.Contains(out, w) {
				t.Errorf("up %v does not say %q: %s", c.args, w, out)
			}
		}
	}
}

// A directory that others can write to is refused, because write access gives control of the lab.
func TestUpRefusesAnUnsafeDirectory(t *testing.T) {
	base := t.TempDir()
	check(t, os.Chmod(base, 0o777))
	if _, err := lab.Up(t.Context(), lab.Options{Binary: program, NoDaemons: true, BaseDir: base}); err == nil ||
		!strings.Contains(err.Error(), "nobody else may write") {
		t.Errorf("got %v", err)
	}
}

// A lab also works for an ordinary user, where the kernel allows it.
func TestRootless(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("all tests of this run are rootless")
	}
	if why := restrictions(); why != "" {
		t.Skip(why)
	}
	base, err := os.MkdirTemp("", "cllab-rootless")
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(base) })
	check(t, os.Chown(base, 65534, 65534))
	run := func(stdin string, args ...string) (int, string) {
		cmd := exec.Command(program, args...)
		cmd.Env = append(os.Environ(), "HOLDFAST_LAB_DIR="+base)
		cmd.Dir = "/"
		cmd.Stdin = strings.NewReader(stdin)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		out, err := cmd.CombinedOutput()
		if err == nil {
			return 0, string(out)
		}
		return exitCode(err), string(out)
	}
	expect := func(code int, args ...string) string {
		t.Helper()
		got, out := run("", args...)
		if got != code {
			t.Errorf("%v: exit status %d, want %d: %s", args, got, code, out)
		}
		return out
	}
	expect(0, "up", "--no-daemons", "--fence", "--networks=2", "--tie="+strconv.Itoa(os.Getpid()))
	t.Cleanup(func() { expect(0, "down") })
	expect(0, "exec", "node2", "--", "cllab", "app", "start", "--listen=:8080", "--data=/run/data")
	probe := []string{"probe", "10.77.1.2:8080", "--for=200ms", "--udp"}
	answers := func() bool { code, _ := run("", probe...); return code == 0 }
	eventually(t, "node2 answers", answers)
	expect(0, "cut", "node2", "net1")
	expect(1, probe...)
	expect(0, "heal")
	expect(0, "cut", "node2", "net1", "--in")
	expect(1, probe...)
	expect(0, "heal")
	eventually(t, "node2 answers", answers)
	expect(0, "pause", "node1")
	expect(0, "resume", "node1")
	expect(0, "watch", "--for=50ms")
	if code, out := run("action=off\nplug=node3\n", "exec", "node1", "--", "cllab", "fence"); code != 0 {
		t.Errorf("fence: %d %s", code, out)
	}
	expect(0, "crash", "node2")
	expect(1, probe...)
	expect(0, "boot", "node2")
	if out := expect(0, "status"); !strings.Contains(out, "off") || !strings.Contains(out, "up") {
		t.Errorf("status: %s", out)
	}
}
