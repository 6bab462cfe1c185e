package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain lets the test binary act as the daemon.
func TestMain(m *testing.M) {
	if os.Getenv("HOLDFAST_TEST_MAIN") != "" {
		main()
	}
	os.Exit(m.Run())
}

// A bareMachine is a directory with a node file and none of the daemon's other prerequisites.
type bareMachine struct {
	t    *testing.T
	dir  string
	port int
}

func newMachine(t *testing.T) *bareMachine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("the daemon runs as root")
	}
	m := &bareMachine{t: t, dir: t.TempDir(), port: freePorts(t)}
	t.Cleanup(m.endLeftovers)
	return m
}

// freePorts is the first of three free ports, below those that the kernel gives to the connections of other tests.
func freePorts(t *testing.T) int {
	t.Helper()
	free := func(port int) bool {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		return err == nil && l.Close() == nil
	}
	first := 20000 + os.Getpid()%1000*9
	for port := first; port < first+300; port += 3 {
		if free(port) && free(port+1) && free(port+2) {
			return port
		}
	}
	t.Fatal("no ports are free")
	return 0
}

// endLeftovers kills the process that keeps the applications' output, which outlives the daemon. It is identified by
// its arguments, because it may not have written its pid yet.
func (m *bareMachine) endLeftovers() {
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for range 2000 {
		left := false
		files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
		for _, file := range files {
			if args, _ := os.ReadFile(file); strings.Contains(string(args), m.dir+"/") {
				pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
				left = syscall.Kill(pid, syscall.SIGKILL) == nil || left
			}
		}
		if !left {
			return
		}
		<-look.C
	}
	m.t.Error("a process of the daemon does not end")
}

// file writes the node file: directories and ports of its own, and the given lines. A later line wins over an earlier one.
func (m *bareMachine) file(lines ...string) string {
	m.t.Helper()
	keys := map[string]string{"state_dir": m.dir + "/lib", "run_dir": m.dir + "/run", "log_dir": m.dir + "/log", "listen": "[127.0.0.1]",
		"port": fmt.Sprint(m.port), "gossip_port": fmt.Sprint(m.port + 1), "voter_port": fmt.Sprint(m.port + 2), "metrics": `"off"`, "deadman": "{backend: none}"}
	for _, l := range lines {
		k, v, _ := strings.Cut(l, ": ")
		keys[k] = v
	}
	var text strings.Builder
	for k, v := range keys {
		fmt.Fprintf(&text, "%s: %s\n", k, v)
	}
	path := filepath.Join(m.dir, "node.yaml")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return path
}

// command prints into a file: a process that outlives the daemon would keep a pipe open.
func (m *bareMachine) command(args ...string) (cmd *exec.Cmd, printed func() string) {
	m.t.Helper()
	out, err := os.Create(filepath.Join(m.t.TempDir(), "out"))
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = out.Close() })
	cmd = exec.CommandContext(m.t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), "HOLDFAST_TEST_MAIN=1")
	cmd.Stdout, cmd.Stderr = out, out
	return cmd, func() string {
		text, _ := os.ReadFile(out.Name())
		return string(text)
	}
}

func (m *bareMachine) run(args ...string) (status int, out string) {
	m.t.Helper()
	cmd, text := m.command(args...)
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	limit := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() }) // a daemon that starts does not exit by itself
	defer limit.Stop()
	if err := cmd.Wait(); err != nil {
		e, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			m.t.Fatal(err)
		}
		status = e.ExitCode()
	}
	return status, text()
}

// start starts the daemon, and returns when it answers.
func (m *bareMachine) start(file string) {
	m.t.Helper()
	cmd, out := m.command("--config", file)
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	m.t.Cleanup(func() { _ = cmd.Process.Signal(os.Interrupt); <-ended })
	for range 2000 {
		if c, err := net.Dial("unix", m.dir+"/run/clstrmgrd.sock"); err == nil {
			_ = c.Close()
			return
		}
		select {
		case <-ended:
			m.t.Fatalf("the daemon ended: %s", out())
		case <-time.After(10 * time.Millisecond):
		}
	}
	m.t.Fatalf("the daemon does not answer: %s", out())
}

// playAIX creates the AIX commands that the daemon needs to start.
func (m *bareMachine) playAIX() (lines []string) {
	m.t.Helper()
	dir := m.dir + "/commands"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		m.t.Fatal(err)
	}
	for name := range strings.FieldsSeq("ps id ifconfig entstat arp mount umount fsck fuser lsvg lspv varyonvg varyoffvg importvg chvg lsfs lsdev lsattr getconf lssrc startsrc stopsrc") {
		m.script(name, "exit 0")
	}
	m.script("who", "echo '   .        system boot Nov 14 09:01'")
	m.script("ps", "echo '4711 root A 10:00 xntpd /usr/sbin/xntpd -x'")
	return []string{"system: aix", "command_dir: " + dir}
}

func (m *bareMachine) script(name, text string) {
	m.t.Helper()
	if err := os.WriteFile(m.dir+"/commands/"+name, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		m.t.Fatal(err)
	}
}

// The daemon starts on AIX with a node file that has no boot or access settings, as the preceding check predicts.
func TestDaemonStartsOnAIX(t *testing.T) {
	m := newMachine(t)
	file := m.file(m.playAIX()...)
	status, out := m.run("--check", "--config", file)
	if status != 0 || strings.Contains(out, "MISSING") || !strings.Contains(out, "Nov 14 09:01") || !strings.Contains(out, "never sets it back") {
		t.Errorf("status %d:\n%s", status, out)
	}
	if status, out = m.run("--check", "--config", m.file(append(m.playAIX(), "deadman: {backend: watchdog}")...)); status != exitError || !strings.Contains(out, "to halt") {
		t.Errorf("with the deadman of Linux: status %d:\n%s", status, out)
	}
	file = m.file(m.playAIX()...)
	if left, _ := os.ReadDir(m.dir); len(left) != 2 { // the node file and the commands
		t.Errorf("the check left behind: %v", left)
	}
	m.start(file)
	if status, out = m.run("--check", "--config", file); status != 0 || !strings.Contains(out, "it runs on this node") {
		t.Errorf("beside the daemon: status %d:\n%s", status, out)
	}
}

// Go's timers follow the wall clock on AIX.
func TestCheckRequiresNonSteppingClock(t *testing.T) {
	for ps, want := range map[string]string{"echo '4711 root A 10:00 xntpd /usr/sbin/xntpd'": "may set the clock back", "exit 0": "no time service runs"} {
		m := newMachine(t)
		file := m.file(m.playAIX()...)
		m.script("ps", ps)
		if status, out := m.run("--check", "--config", file); status != 0 || !strings.Contains(out, want) || !strings.Contains(out, "xntpd with -x") {
			t.Errorf("status %d:\n%s", status, out)
		}
	}
}

// The check reports a missing prerequisite in one sentence, and a daemon that fails to start prints the same one.
func TestCheckAndDaemonReportSameError(t *testing.T) {
	m := newMachine(t)
	aix := m.playAIX()
	if err := os.WriteFile(m.dir+"/file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		lines []string
		want  string
		spoil func()
	}{
		"no boot id":       {[]string{"boot_id_file: " + m.dir + "/none"}, "boot_id_file", nil},
		"empty boot id":    {[]string{"boot_id_file: " + m.dir + "/file"}, "changes with each boot", nil},
		"no directory":     {[]string{"state_dir: " + m.dir + "/file/lib"}, "/file/lib", nil},
		"AIX without utmp": {aix, "/etc/utmp", func() { m.script("who", "exit 0") }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.spoil != nil {
				c.spoil()
			}
			file := m.file(c.lines...)
			status, out := m.run("--check", "--config", file)
			sentence := ""
			for line := range strings.Lines(out) {
				if f := strings.Fields(line); len(f) > 0 && f[0] == "MISSING" {
					sentence = strings.TrimSpace(line[19:])
				}
			}
			if status != exitError || !strings.Contains(sentence, c.want) {
				t.Errorf("the check: status %d:\n%s", status, out)
			}
			status, said := m.run("--config", file)
			if status != exitError || strings.TrimSpace(said) != "clstrmgrd: "+sentence {
				t.Errorf("the daemon: status %d, %q, want %q", status, said, sentence)
			}
		})
	}
}

// A process that occupies the metrics port does not keep the node from working.
func TestDaemonStartsWithMetricsPortInUse(t *testing.T) {
	m := newMachine(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	file := m.file("metrics: " + taken.Addr().String())
	if status, out := m.run("--check", "--config", file); status != 0 || !strings.Contains(out, "Choose another address") {
		t.Errorf("status %d:\n%s", status, out)
	}
	m.start(file)
}

// The check also covers resources that the daemon needs only as a cluster member.
func TestCheckCoversPortsAndWatchdog(t *testing.T) {
	m := newMachine(t)
	taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", m.port+1))
	if err != nil {
		t.Skip(err)
	}
	defer taken.Close()
	status, out := m.run("--check", "--config", m.file("deadman: {device: "+m.dir+"/watchdog}"))
	if status != exitError || !strings.Contains(out, "(gossip_port): the port is in use") || !strings.Contains(out, "there is no watchdog") {
		t.Errorf("status %d:\n%s", status, out)
	}
	if status, out := m.run("--check", "--repository", m.dir+"/disk", "--config", m.file()); status != exitError || !strings.Contains(out, "MISSING  repository") {
		t.Errorf("a disk that does not exist: status %d:\n%s", status, out)
	}
	if status, out := m.run("--check", "--config", m.file("port: 99999")); status != exitUsage {
		t.Errorf("a node file that cannot be used: status %d:\n%s", status, out)
	}
}
