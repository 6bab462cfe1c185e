package takeover

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/loopback"
)

// A node is a daemon, a deadman and a directory.
type node struct {
	*site
	name, dir string
	daemon    *exec.Cmd

	mu       sync.Mutex
	programs []*exec.Cmd
	wasReset bool
}

func (s *site) startNode(n uint8) *node {
	m := &node{site: s, name: fmt.Sprintf("node%d", n)}
	m.dir = s.directory(m.name)
	run := s.directory(m.name + "/run")
	s.write(m.name+"/boot_id", fmt.Sprintf("%08d-0000-4000-8000-000000000000\n", n), 0o600)
	file := s.write(m.name+"/node.yaml", fmt.Sprintf(`name: %s
state_dir: %[2]q
run_dir: %[3]q
log_dir: %[4]q
boot_id_file: %[5]q
loopback: true
listen: [%s]
port: %d
gossip_port: %d
metrics: "off"
deadman: {backend: lab, socket: %q, device: %q}
%s`, m.name, m.dir+"/state", run, m.dir+"/log", m.dir+"/boot_id", loopback.Address(n), s.port, s.port+1,
		run+"/deadman.sock", run+"/watchdog.sock", s.system), 0o600)
	l, err := net.Listen("unix", run+"/watchdog.sock")
	s.must(err)
	s.give(run + "/watchdog.sock")
	go (&timer{timeout: time.Minute, reset: m.reset}).accept(l)
	s.t.Cleanup(func() {
		l.Close()
		m.end()
	})
	m.start("cldeadman", "--backend", "lab", "--device", run+"/watchdog.sock", "--socket", run+"/deadman.sock")
	m.daemon = m.start("clstrmgrd", "--config", file)
	return m
}

func (m *node) start(program string, args ...string) *exec.Cmd {
	log, err := os.Create(filepath.Join(m.dir, program+".out"))
	m.must(err)
	defer log.Close()
	c := m.command(context.Background(), program, args...)
	c.Stdout, c.Stderr = log, log
	m.must(c.Start())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.programs = append(m.programs, c)
	return c
}

// reset is what the watchdog does.
func (m *node) reset() {
	m.end()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wasReset = true
}

func (m *node) isReset() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.wasReset
}

// end kills the node's programs, its application and the keeper of that one's output. The daemon's other children end with it.
func (m *node) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.programs {
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // it may have ended; its number is ours until Wait
		_ = c.Wait()
	}
	m.programs = nil
	for _, file := range []string{filepath.Join(m.root, m.name+".pid"), filepath.Join(m.dir, "log/output/.keeper")} {
		text, _ := os.ReadFile(file) // there is none unless the process runs
		if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && pid > 1 {
			_ = syscall.Kill(pid, syscall.SIGKILL)
			_ = os.Remove(file)
		}
	}
}

func (m *node) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	c := m.command(ctx, "clmgr", append([]string{"--socket", m.dir + "/run/clstrmgrd.sock"}, args...)...)
	var complaint bytes.Buffer
	c.Stderr = &complaint
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s: clmgr %.40s: %w: %s%s", m.name, strings.Join(args, " "), err, out, &complaint)
	}
	return string(out), err
}

func (m *node) clmgr(args ...string) string {
	m.t.Helper()
	out, err := m.try(args...)
	m.must(err)
	return out
}

// tell puts the end of the node's logs into the report.
func (m *node) tell() {
	for _, name := range []string{"cldeadman.out", "clstrmgrd.out", "log/log/clstrmgr.debug"} {
		if text, _ := os.ReadFile(filepath.Join(m.dir, name)); len(text) > 0 {
			lines := strings.SplitAfter(string(text), "\n")
			m.t.Logf("%s, %s:\n%s", m.name, name, strings.Join(lines[max(0, len(lines)-100):], ""))
		}
	}
}
