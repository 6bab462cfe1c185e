package main

import (
	"context"
	"errors"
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

// These tests start real labs. They run as root, and as an ordinary user if the kernel allows unprivileged namespaces.

func TestNodeIsIsolatedFromHost(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Networks: 2})
	for _, c := range []struct{ argv, want string }{
		{"hostname", "node2"},
		{"cat /etc/hostname", "node2"},
		{"cmp /proc/sys/kernel/random/boot_id /run/holdfast/boot_id", ""},
		{"cat /sys/class/net/eth1/address", "02:68:66:00:02:02"},
		{"cat /sys/class/net/lo/operstate", "unknown"},
	} {
		if c.argv == "hostname" {
			c.argv = "cat /proc/sys/kernel/hostname"
		}
		if got := strings.TrimSpace(must(t, l, "node2", strings.Fields(c.argv)...)); got != c.want {
			t.Errorf("%s: %q, want %q", c.argv, got, c.want)
		}
	}
	if got := must(t, l, "node2", "cat", "/etc/holdfast/node.yaml"); !strings.Contains(got, `listen: ["10.77.1.2", "10.77.2.2"]`) {
		t.Errorf("node file:\n%s", got)
	}
	must(t, l, "node1", "sh", "-c", "echo from node1 >/shared/note; echo mine >/var/lib/holdfast/own; echo >/run/gone")
	if got := must(t, l, "node2", "cat", "/shared/note"); got != "from node1\n" {
		t.Errorf("/shared is not shared: %q", got)
	}
	if r, err := l.Run(t.Context(), "node2", "cat", "/var/lib/holdfast/own"); err != nil || r.Code == 0 {
		t.Errorf("/var/lib/holdfast of node1 is seen in node2: %+v, %v", r, err)
	}
	if _, err := os.Stat(l.NodePath("node1", "lib", "own")); err != nil {
		t.Error(err)
	}
	// The node sees only its own processes: its init and the command.
	pids := strings.Fields(must(t, l, "node1", "sh", "-c", "cd /proc && echo [0-9]*"))
	if len(pids) > 4 || pids[0] != "1" {
		t.Errorf("processes of node1: %v", pids)
	}
	for _, path := range []string{"/shared", "/etc/holdfast", "/var/lib/holdfast/own", "/run/gone", "/.host"} {
		if _, err := os.Lstat(path); err == nil {
			t.Errorf("the machine itself has %s", path)
		}
	}
}

func TestBootClearsVolatileState(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	must(t, l, "node1", "sh", "-c", "echo >/run/a; echo >/run/holdfast/b; echo kept >/var/lib/holdfast/c; echo >/dev/shm/d")
	before := strings.TrimSpace(must(t, l, "node1", "cat", "/run/holdfast/boot_id"))
	check(t, l.Crash(t.Context(), "node1"))
	check(t, l.Boot(t.Context(), "node1"))
	after := strings.TrimSpace(must(t, l, "node1", "cat", "/run/holdfast/boot_id"))
	if len(before) != 36 || before == after || nodeStatus(t, l, "node1").BootID != after {
		t.Errorf("boot ids: %q, then %q", before, after)
	}
	if got := must(t, l, "node1", "sh", "-c", "ls /run/a /run/holdfast/b /dev/shm/d 2>/dev/null; cat /var/lib/holdfast/c"); got != "kept\n" {
		t.Errorf("after the boot there is: %q", got)
	}
}

func TestExecStatuses(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	for _, c := range []struct {
		argv []string
		want int
		err  bool
	}{
		{[]string{"true"}, 0, false},
		{[]string{"sh", "-c", "exit 7"}, 7, false},
		{[]string{"sh", "-c", "kill -9 $$"}, 137, false},
		{[]string{"no-such-command"}, lab.ExitNotFound, true},
		{[]string{"/no/such/command"}, lab.ExitNotFound, true},
		{[]string{"/etc/passwd"}, lab.ExitNoExec, true},
	} {
		for _, node := range []string{"node1", lab.ClientNode} {
			r, err := l.Run(t.Context(), node, c.argv...)
			if r.Code != c.want || (err != nil) != c.err {
				t.Errorf("%s: %q: exit status %d, %v; want %d", node, c.argv, r.Code, err, c.want)
			}
		}
	}
	if r, err := l.RunInput(t.Context(), "node1", "in", "sh", "-c", "cat; echo err >&2"); r.Stdout != "in" || r.Stderr != "err\n" {
		t.Errorf("streams: %+v, %v", r, err)
	}
	if r, err := l.Run(t.Context(), "node7", "true"); r.Code != lab.ExitLab || err == nil {
		t.Errorf("a node that is not there: %+v, %v", r, err)
	}
	check(t, l.Crash(t.Context(), "node1"))
	if r, err := l.Run(t.Context(), "node1", "true"); r.Code != lab.ExitLab || err == nil {
		t.Errorf("a node that is down: %+v, %v", r, err)
	}
}

// The exec command passes on exit statuses and the terminal's signals.
func TestExecCommand(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	command := func(args ...string) *exec.Cmd {
		cmd := exec.Command(program, append([]string{"exec", "--name", "lab", "node1", "--"}, args...)...)
		cmd.Env = append(os.Environ(), "HOLDFAST_LAB_DIR="+filepath.Dir(l.Dir))
		return cmd
	}
	if err := command("sh", "-c", "exit 9").Run(); exitCode(err) != 9 {
		t.Errorf("exit 9: %v", err)
	}
	cmd := command(helper("trap")...)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	line := make([]byte, 64)
	n, _ := out.Read(line)
	if string(line[:n]) != "ready\n" {
		t.Fatalf("got %q", line[:n])
	}
	check(t, cmd.Process.Signal(unix.SIGTERM))
	n, _ = out.Read(line)
	if err := cmd.Wait(); exitCode(err) != 42 || string(line[:n]) != "terminated\n" {
		t.Errorf("after a signal: %v, %q", err, line[:n])
	}
	// A command is killed when its caller dies.
	cmd = command("sh", "-c", "echo ready; exec sleep 1000")
	out, err = cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	_, _ = out.Read(line)
	check(t, cmd.Process.Kill())
	_ = cmd.Wait()
	eventually(t, "the command of a dead caller ends", func() bool {
		return !strings.Contains(must(t, l, "node1", "sh", "-c", "cat /proc/[0-9]*/cmdline | tr '\\0' ' '"), "sleep 1000")
	})
}

func exitCode(err error) int {
	if e, ok := errors.AsType[*exec.ExitError](err); ok {
		return e.ExitCode()
	}
	return -1
}

// becomesReachable gives node1 the time to find the other's hardware address again, which the kernel asks for once a second.
func becomesReachable(t *testing.T, l *lab.Lab, address string) bool {
	t.Helper()
	for range 20 {
		if reaches(t, l, address) {
			return true
		}
	}
	return false
}

// reaches reports whether node1 gets answers from an application at the address within a quarter of a second.
func reaches(t *testing.T, l *lab.Lab, address string) bool {
	t.Helper()
	r, err := l.Run(t.Context(), "node1", "cllab", "probe", address, "--here", "--udp", "--for=250ms", "-o=json")
	if err != nil || (r.Code != 0 && r.Code != 1) {
		t.Fatalf("probe %s: %+v, %v", address, r, err)
	}
	return r.Code == 0
}

func startApp(t *testing.T, l *lab.Lab, node, address string, more ...string) {
	t.Helper()
	must(t, l, node, append([]string{"cllab", "app", "start", "--listen", address}, more...)...)
}

func counter(t *testing.T, l *lab.Lab, node string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.TrimLeft(strings.TrimSpace(must(t, l, node, "cat", "/run/data/counter")), "0"))
	check(t, err)
	return n
}

func TestCutUnplugHeal(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2, Networks: 2})
	startApp(t, l, "node2", ":8080", "--data=/run/data")
	const one, two = "10.77.1.2:8080", "10.77.2.2:8080"
	carrier := func() string { return strings.TrimSpace(must(t, l, "node2", "cat", "/sys/class/net/eth0/carrier")) }
	expect := func(what string, first, second bool, wantCarrier string) {
		t.Helper()
		for address, want := range map[string]bool{one: first, two: second} {
			if want && !becomesReachable(t, l, address) {
				t.Errorf("%s: %s does not answer", what, address)
			}
			if !want && reaches(t, l, address) {
				t.Errorf("%s: %s answers", what, address)
			}
		}
		if got := carrier(); got != wantCarrier {
			t.Errorf("%s: carrier of net1 is %s", what, got)
		}
	}
	expect("at first", true, true, "1")
	check(t, l.Cut(t.Context(), "node2", "net1", lab.Both))
	expect("cut", false, true, "1")
	check(t, l.Heal(t.Context(), "node2"))
	expect("healed", true, true, "1")
	check(t, l.Unplug(t.Context(), "node2", "net1"))
	expect("unplugged", false, true, "0")
	check(t, l.Heal(t.Context(), ""))
	expect("plugged", true, true, "1")
	check(t, l.Cut(t.Context(), "node1", "", lab.Both))
	expect("other end cut", false, false, "1")
	// A cable fault survives a reboot.
	check(t, l.Crash(t.Context(), "node1"))
	check(t, l.Boot(t.Context(), "node1"))
	expect("other end still cut", false, false, "1")
	check(t, l.Heal(t.Context(), ""))
	expect("healed at last", true, true, "1")
	if err := l.Cut(t.Context(), "node2", "net3", lab.Both); err == nil {
		t.Error("net3 was cut, and there is none")
	}
}

func TestOneWayCuts(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2})
	startApp(t, l, "node2", ":8080", "--data=/run/data")
	const there = "10.77.1.2:8080"
	if !becomesReachable(t, l, there) {
		t.Fatal("node1 does not reach node2")
	}
	for _, c := range []struct {
		direction string
		counts    bool // questions arrive
	}{{lab.In, false}, {lab.Out, true}} {
		check(t, l.Cut(t.Context(), "node2", "net1", c.direction))
		before := counter(t, l, "node2")
		arrive := func() bool {
			if reaches(t, l, there) {
				t.Errorf("cut %s: answers come", c.direction)
			}
			return counter(t, l, "node2") > before
		}
		if c.counts {
			eventually(t, "questions arrive after cut "+c.direction, arrive)
		} else if arrive() {
			t.Errorf("cut %s: questions arrive", c.direction)
		}
		check(t, l.Heal(t.Context(), "node2"))
		if !becomesReachable(t, l, there) {
			t.Errorf("healed after cut %s: no answers", c.direction)
		}
	}
	// Cutting both directions in turn amounts to a full cut.
	check(t, l.Cut(t.Context(), "node2", "", lab.In))
	check(t, l.Cut(t.Context(), "node2", "", lab.Out))
	if st := nodeStatus(t, l, "node2").Links[0]; !st.CutIn || !st.CutOut || reaches(t, l, there) {
		t.Errorf("in and out cut: %+v", st)
	}
}

func TestProbeReportsOutages(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 2})
	takeOver(t, l, "node1")
	var probes []*lab.Probe
	for _, o := range []lab.ProbeOptions{{}, {UDP: true}, {Interval: 5 * time.Millisecond, Timeout: 100 * time.Millisecond}} {
		p, err := l.StartProbe("10.77.1.100:8080", o)
		check(t, err)
		probes = append(probes, p)
	}
	for _, p := range probes {
		check(t, p.AwaitAnswer(t.Context(), "node1"))
	}
	check(t, l.Crash(t.Context(), "node1"))
	begin := time.Now()
	for _, p := range probes {
		check(t, p.Await(t.Context(), func(e []lab.ProbeEvent) bool {
			return e[len(e)-1].Event == "silent" // an earlier silence may have come from a busy machine
		}))
	}
	takeOver(t, l, "node2")
	for _, p := range probes {
		check(t, p.AwaitAnswer(t.Context(), "node2"))
	}
	end := time.Now()
	for _, p := range probes {
		r, err := p.Stop()
		check(t, err)
		i := slices.IndexFunc(r.Outages, func(o lab.Outage) bool { return o.Before.Node == "node1" && o.After.Node == "node2" })
		if i < 0 || r.First.Node != "node1" || r.Last.Node != "node2" {
			t.Fatalf("report: %+v", r)
		}
		o := r.Outages[i]
		// The last answer may precede the crash by the client's delay; it cannot be much later.
		if o.Before.Node != "node1" || o.After.Node != "node2" || o.Open || o.Asked == 0 || (o.Length-o.End.Sub(o.Begin)).Abs() > time.Millisecond ||
			o.End.After(end) || o.Begin.After(begin.Add(o.Length)) || o.After.Count <= o.Before.Count {
			t.Errorf("outage between %v and %v: %+v", begin, end, o)
		}
	}
}

func TestProbeWithoutServer(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	p, err := l.StartProbe("10.77.1.1:9", lab.ProbeOptions{})
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second) // the probe must start in this time
	defer cancel()
	if err := p.AwaitAnswer(ctx, ""); err == nil {
		t.Error("there was an answer")
	}
	r, err := p.Stop()
	check(t, err)
	if r.Answers != 0 || r.Attempts == 0 || len(r.Outages) != 0 {
		t.Errorf("report: %+v", r)
	}
}

func TestWatchSeesOverlaps(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 3})
	w, err := l.StartWatch(t.Context(), lab.WatchOptions{Interval: 2 * time.Millisecond, Ignore: []string{"/fine/*"}})
	check(t, err)
	seen := func(match func(lab.WatchEvent) bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := w.Await(ctx, func(e []lab.WatchEvent) bool { return slices.ContainsFunc(e, match) }); err != nil {
			t.Fatalf("%v; seen: %+v", err, w.Events())
		}
	}
	gained := func(node, kind, what string) {
		t.Helper()
		seen(func(e lab.WatchEvent) bool {
			return e.Event == "gained" && e.Node == node && *e.Holding == lab.Holding{Kind: kind, What: what}
		})
	}
	overlap := func(kind, what string, nodes ...string) {
		t.Helper()
		seen(func(e lab.WatchEvent) bool {
			return e.Event == "overlap" && e.Overlap.Kind == kind && e.Overlap.What == what && slices.Equal(e.Overlap.Nodes, nodes)
		})
	}
	// A move, however quick, is no overlap.
	for i := range 10 {
		node := lab.NodeName(i%3 + 1)
		must(t, l, node, helper("addr-add", "10.77.1.100/24", "eth0")...)
		gained(node, "address", "10.77.1.100")
		must(t, l, node, helper("addr-del", "10.77.1.100/24", "eth0")...)
	}
	must(t, l, "node3", helper("addr-add", "10.77.1.101/24", "eth0")...)
	gained("node3", "address", "10.77.1.101")
	check(t, l.Crash(t.Context(), "node3"))
	must(t, l, "node1", helper("addr-add", "10.77.1.101/24", "eth0")...)
	for _, node := range []string{"node1", "node2"} {
		must(t, l, node, helper("mount", "/fine/data")...)
		gained(node, "mount", "/fine/data")
	}
	for _, e := range w.Events() {
		if e.Event == "overlap" {
			t.Errorf("no overlap was made, and one was seen: %+v", e.Overlap)
		}
	}
	// Now real ones.
	must(t, l, "node2", helper("addr-add", "10.77.1.101/24", "eth0")...)
	overlap("address", "10.77.1.101", "node1", "node2")
	must(t, l, "node2", helper("addr-add", "fd00::5/64", "eth0")...)
	must(t, l, "node1", helper("addr-add", "fd00::5/64", "eth0")...)
	overlap("address", "fd00::5", "node1", "node2")
	must(t, l, "node1", helper("mount", "/both")...)
	must(t, l, "node2", helper("mount", "/both")...)
	overlap("mount", "/both", "node1", "node2")
	startApp(t, l, "node1", ":8080")
	gained("node1", "lock", "/shared/app/lock")
	if r, err := l.Run(t.Context(), "node2", "cllab", "app", "start"); err != nil || r.Code != 1 {
		t.Errorf("a second copy: %+v, %v", r, err)
	}
	overlap("lock", "/shared/app/lock", "node1", "node2")
	if _, err := os.Stat(l.SharedPath("app/double-start")); err != nil {
		t.Error(err)
	}
	r, err := w.Stop()
	check(t, err)
	if len(r.Overlaps) != 4 || r.Samples < 10 || r.WorstGap <= 0 {
		t.Errorf("report: %+v", r)
	}
}

func TestAppIsAStartStopScript(t *testing.T) {
	l := startLab(t, lab.Options{NoDaemons: true, Nodes: 1})
	app := func(what string, more ...string) int {
		t.Helper()
		r, err := l.Run(t.Context(), "node1", append([]string{"cllab", "app", what, "--listen=:8080"}, more...)...)
		check(t, err)
		return r.Code
	}
	if code := app("status"); code != 3 {
		t.Errorf("status before the start: %d", code)
	}
	for range 2 { // both may be done twice
		if code := app("start"); code != 0 {
			t.Errorf("start: %d", code)
		}
	}
	if !becomesReachable(t, l, "10.77.1.1:8080") || app("status") != 0 {
		t.Error("it does not run")
	}
	for range 2 {
		if code := app("stop"); code != 0 || reaches(t, l, "10.77.1.1:8080") {
			t.Errorf("stop: %d", code)
		}
	}
	if code := app("start", "--listen=10.9.9.9:80"); code != 1 {
		t.Errorf("start at an address that is not there: %d", code)
	}
	must(t, l, "node1", "sh", "-c", "echo nonsense >/shared/app/counter")
	if code := app("start"); code != 1 {
		t.Errorf("start with a damaged counter: %d", code)
	}
}
