package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The program, and a build of it with the test switches.
var program, mutants string

func TestMain(m *testing.M) {
	flag.Parse()
	_ = flag.Set("test.parallel", "6") // these tests wait for other processes: they hardly use a processor
	os.Exit(buildAndRun(m))
}

func buildAndRun(m *testing.M) int {
	dir, err := os.MkdirTemp("", "cldeadman")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	program, mutants = filepath.Join(dir, "cldeadman"), filepath.Join(dir, "cldeadman.mutants")
	for _, args := range [][]string{{"build", "-o", program, "."}, {"build", "-tags", "deadman_mutants", "-o", mutants, "."}} {
		cmd := exec.Command("go", args...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build cldeadman: %v\n%s", err, out)
			return 1
		}
	}
	return m.Run()
}

// patience bounds waits for events that must happen; it asserts nothing about speed.
const patience = 30 * time.Second

// timings returns the fast profile.
func timings(t testing.TB) lease.Params {
	t.Helper()
	p, err := lease.Profile("fast")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// slack is R of these tests: how late the fake watchdog, an ordinary process on a busy machine, may be.
const slack = time.Second

// node is a fake node: the lab's watchdog, a directory, and the processes that run on it.
type node struct {
	t      testing.TB
	dog    *labWatchdog
	dir    string
	socket string
	holder string // the holder's socket, "" for none
}

func newNode(t testing.TB) *node {
	dir := t.TempDir()
	n := &node{t: t, dog: newLabWatchdog(t), dir: dir, socket: filepath.Join(dir, "s", "deadman.sock")}
	n.holder = filepath.Join(dir, "holder.sock")
	t.Cleanup(n.killHolder)
	return n
}

// killHolder ends a holder that a deadman has started, which is meant to outlive it. Only its socket tells its pid.
func (n *node) killHolder() {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		n.t.Fatal(err)
	}
	defer unix.Close(fd)
	if unix.Connect(fd, &unix.SockaddrUnix{Name: n.holder}) != nil {
		return
	}
	if peer, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil && peer.Pid > 0 && int(peer.Pid) != os.Getpid() {
		_ = unix.Kill(int(peer.Pid), unix.SIGKILL)
	}
}

// process is a running cldeadman.
type process struct {
	*exec.Cmd
	log  string        // file of its standard error: a holder that it starts may keep it open
	done chan struct{} // the process was waited for
}

func (n *node) run(path string, env []string, args ...string) *process {
	n.t.Helper()
	p := &process{Cmd: exec.Command(path, args...), done: make(chan struct{})}
	log, err := os.CreateTemp(n.dir, "stderr")
	if err != nil {
		n.t.Fatal(err)
	}
	defer log.Close()
	p.Stderr, p.log = log, log.Name()
	p.Env = append(os.Environ(), env...)
	if err := p.Start(); err != nil {
		n.t.Fatal(err)
	}
	var once sync.WaitGroup
	once.Go(func() {
		_ = p.Wait()
		close(p.done)
	})
	n.t.Cleanup(func() {
		_ = p.Process.Kill()
		once.Wait()
	})
	return p
}

// said returns the process's standard error output.
func (p *process) said() string {
	b, _ := os.ReadFile(p.log)
	return string(b)
}

// hold runs the holder process.
func (n *node) hold() *process {
	n.t.Helper()
	p := n.run(program, nil, "hold", "--socket", n.holder)
	n.await("the holder's socket", func() bool { _, err := os.Stat(n.holder); return err == nil })
	return p
}

// start runs a deadman.
func (n *node) start(path string, env ...string) *process {
	n.t.Helper()
	args := []string{"--socket", n.socket, "--backend", "lab", "--device", n.dog.path, "--watchdog-timeout", "2s", "--cgroup", "stay"}
	if n.holder != "" {
		args = append(args, "--holder-socket", n.holder)
	}
	return n.run(path, env, args...)
}

// await waits for a condition that must become true. It polls because the condition depends on other processes.
func (n *node) await(what string, ok func() bool) {
	n.t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	end := time.After(patience)
	for !ok() {
		select {
		case <-tick.C:
		case <-end:
			n.t.Fatalf("waited %v for %s", patience, what)
		}
	}
}

// connect connects an agent.
func (n *node) connect(mode lease.Mode) *deadman.Client {
	n.t.Helper()
	var c *deadman.Client
	n.await("the deadman's socket", func() bool {
		ctx, cancel := context.WithTimeout(n.t.Context(), patience)
		defer cancel()
		var err error
		c, err = deadman.Connect(ctx, n.socket, deadman.Settings{Params: timings(n.t), Mode: mode})
		return err == nil
	})
	n.t.Cleanup(func() { c.Close() })
	return c
}

// leader grants the deadman's requests until stop is called. It records t_req of the latest accepted grant.
type leader struct {
	c      *deadman.Client
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	granted lease.Instant
	refused []error
	taken   chan struct{} // one token per accepted grant, dropped if nobody reads
}

func newLeader(c *deadman.Client) *leader {
	ctx, cancel := context.WithCancel(context.Background())
	l := &leader{c: c, cancel: cancel, taken: make(chan struct{}, 1)}
	l.wg.Go(func() {
		for ctx.Err() == nil { // the select alone might prefer a request that is waiting
			select {
			case <-ctx.Done():
				return
			case <-c.Done():
				return
			case r := <-c.Requests():
				l.answer(c.Grant(r.Nonce, "leader", deadman.BootClock{}.Now(), 0), r)
			}
		}
	})
	return l
}

func (l *leader) answer(err error, r deadman.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A deadman that died while it answered may have petted: its grant counts.
	if _, refused := err.(interface{ Unwrap() error }); err == nil || !refused || l.c.Err() != nil {
		l.granted = max(l.granted, r.At)
	} else {
		l.refused = append(l.refused, err)
	}
	select {
	case l.taken <- struct{}{}:
	default:
	}
}

func (l *leader) stop() lease.Instant {
	l.cancel()
	l.wg.Wait()
	return l.last()
}

func (l *leader) last() lease.Instant {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.granted
}

// awaitGrants waits until count more grants have been answered.
func (l *leader) awaitGrants(n *node, count int) {
	n.t.Helper()
	for range count {
		select {
		case <-l.taken:
		case <-time.After(patience):
			n.t.Fatalf("no grant was taken within %v; refused: %v", patience, l.refused)
		}
	}
}

// armed brings a node to the state in which it runs something under a lease.
func (n *node) armed(c *deadman.Client) *leader {
	n.t.Helper()
	l := newLeader(c)
	if err := c.Arm(n.t.Context()); err != nil {
		n.t.Fatal(err)
	}
	if err := c.HoldsSomething(true); err != nil {
		n.t.Fatal(err)
	}
	l.awaitGrants(n, 3)
	return l
}

// end waits until the node is reset, by its watchdog or by itself.
func (n *node) end() (at lease.Instant, how string) {
	n.t.Helper()
	select {
	case at = <-n.dog.fired:
		return at, "watchdog"
	case at = <-n.dog.reset:
		return at, "reset"
	case <-time.After(patience):
		n.t.Fatalf("the node lives after %v", patience)
	}
	return 0, ""
}

// within checks the bound on which the leader frees the node's groups: its last side effect lies before t_req + A + p + W + R.
func (n *node) within(end, granted lease.Instant) error {
	p := timings(n.t)
	bound := granted.Add(p.MaxAge + p.Margin + p.Watchdog + slack)
	if granted == 0 {
		return fmt.Errorf("nothing was ever granted")
	}
	if end > bound {
		return fmt.Errorf("the node ended %v after t_req of its newest grant: %v over the bound", end.Sub(granted), end.Sub(bound))
	}
	return nil
}

// alive checks that the node has not been reset.
func (n *node) alive() {
	n.t.Helper()
	select {
	case <-n.dog.fired:
		n.t.Fatal("the watchdog of a healthy node has fired")
	case <-n.dog.reset:
		n.t.Fatal("a healthy node was reset")
	default:
	}
}

// sleep lets real time pass: the processes under test cannot live in fake time.
func sleep(d time.Duration) { <-time.After(d) }

// procField reads a field of a file of /proc.
func procField(pid int, file, field string) string {
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/" + file)
	if err != nil {
		return ""
	}
	for line := range strings.SplitSeq(string(b), "\n") {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

func TestHealthyNodeIsNotReset(t *testing.T) {
	t.Parallel()
	steady(t, checkHealthyNodeLivesOn)
}

func checkHealthyNodeLivesOn(t testing.TB) {
	n := newNode(t)
	n.hold()
	d := n.start(program)
	c := n.connect(lease.ModeReset)
	l := n.armed(c)
	l.awaitGrants(n, 20)
	n.alive()
	info, status := c.Info(), c.Status()
	if info.Class != lease.Independent || info.Watchdog != 2*time.Second || !info.Armed || info.Pid != d.Process.Pid || !info.Held {
		t.Errorf("the deadman describes itself as %+v", info)
	}
	if status.Taken == 0 || status.Pets < status.Taken || status.Granted == 0 || status.Margin <= 0 || status.MinMargin > status.Margin {
		t.Errorf("the deadman's figures are %+v", status)
	}
	t.Logf("warnings here: %q", info.Warnings)
	t.Logf("figures: %+v", status)
	t.Logf("memory: really locked %s, resident %s, threads %s (VmLck, which counts address space: %s)", procField(info.Pid, "smaps_rollup", "Locked"),
		procField(info.Pid, "status", "VmRSS"), procField(info.Pid, "status", "Threads"), procField(info.Pid, "status", "VmLck"))
	l.stop()
	// The watchdog runs out only 100 ms after L_hard, so this process may notice the two in either order.
	var end lease.Instant
	select {
	case end = <-n.dog.reset:
	case <-time.After(patience):
		t.Fatal("at L_hard the deadman should have reset the node")
	}
	if err := n.within(end, l.last()); err != nil {
		t.Error(err)
	}
	if after, hard := end.Sub(l.last()), timings(t).Hard; after < hard || after > hard+lateness {
		t.Errorf("the node was reset %v after t_req, and L_hard is %v", after, hard)
	}
}

// The deadman ends the connection of a daemon that lets too many answers wait.
func TestHundredsOfGroupsMayStartAtOnce(t *testing.T) {
	n := newNode(t)
	n.hold()
	n.start(program)
	c := n.connect(lease.ModeReset)
	defer n.armed(c).stop()
	var starts sync.WaitGroup
	for range 2000 {
		starts.Go(func() {
			if err := c.HoldsSomething(true); err != nil {
				t.Error(err)
			}
		})
	}
	starts.Wait()
}
