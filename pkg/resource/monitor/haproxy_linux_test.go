package monitor

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The real haproxy runs as its systemd unit starts it, with a master and a worker. SIGUSR2 is what a reload sends: the
// master executes itself again, starts a new worker and ends the old one.
func TestCensusFindsRealHAProxyThroughoutReloads(t *testing.T) {
	installed, err := exec.LookPath("haproxy")
	if err != nil {
		t.Skip("haproxy is not installed")
	}
	dir, err := os.MkdirTemp("", "hf") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	path, config, socket := filepath.Join(dir, "haproxy"), filepath.Join(dir, "cfg"), filepath.Join(dir, "s")
	if err := os.Symlink(installed, path); err != nil { // the path tells it from any other haproxy
		t.Fatal(err)
	}
	if err := os.WriteFile(config, fmt.Appendf(nil, "global\n maxconn 10\n stats socket %s\n", socket), 0o600); err != nil {
		t.Fatal(err)
	}
	master := exec.Command(path, "-W", "-f", config)
	master.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	defer master.Wait()
	defer syscall.Kill(-master.Process.Pid, syscall.SIGKILL)

	worker := awaitWorker(t, socket, "", func() {})
	c := &Census{}
	found := awaitRunning(t, c, path)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- found.AwaitEnd(ctx) }()
	for range 2 { // the master ignores the signal while it is busy
		worker = awaitWorker(t, socket, worker, func() { _ = master.Process.Signal(syscall.SIGUSR2) })
	}
	if len(ended) > 0 {
		t.Fatalf("a reload ended the wait: %v", <-ended)
	}
	if err := master.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

// awaitWorker calls ask until another worker than old answers, and returns that worker's PID.
func awaitWorker(t *testing.T, socket, old string, ask func()) string {
	t.Helper()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		ask()
		<-tick.C
		conn, err := net.Dial("unix", socket)
		if err != nil {
			continue
		}
		_ = conn.SetDeadline(deadline)
		fmt.Fprintln(conn, "show info")
		info, _ := io.ReadAll(conn)
		conn.Close()
		_, rest, _ := strings.Cut(string(info), "\nPid: ")
		if pid, _, _ := strings.Cut(rest, "\n"); pid != "" && pid != old {
			return pid
		}
	}
	t.Fatal("no new worker answers")
	return ""
}
