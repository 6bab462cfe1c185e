package lock

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The client is this test's program, run again.
func TestJobEndsWithItsKilledClient(t *testing.T) {
	if os.Getenv("LOCK_TEST_CLIENT") != "" {
		job := []string{"sh", "-c", `sleep 0.5; sleep 60 & echo $!; wait`}
		(&Hold{Run: &Run{Command: job}, Path: "/bin/sh", Env: session.Env{Stdout: os.Stdout}, Say: t.Logf}).Execute()
		return
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	client := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	client.Env, client.Stdout = append(os.Environ(), "LOCK_TEST_CLIENT=yes"), w
	if err := errors.Join(client.Start(), w.Close(), r.SetReadDeadline(time.Now().Add(30*time.Second))); err != nil {
		t.Fatal(err)
	}
	var child int
	_, err = fmt.Fscanln(r, &child)
	_ = client.Process.Kill()
	if _ = client.Wait(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(r); err != nil { // the child still has the pipe open
		_ = syscall.Kill(child, syscall.SIGKILL)
		t.Error("the job outlives its client")
	}
}

func TestChildThatIgnoresSignalEndsBeforeRelease(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	job := []string{"sh", "-c", `sh -c 'trap "" TERM; echo $$; exec sleep 60' & wait`}
	h := &Hold{Run: &Run{Command: job}, Path: "/bin/sh", Env: session.Env{Stdout: w}, Say: t.Logf}
	h.quit = make(chan os.Signal, 1)
	child := make(chan int, 1)
	go func() {
		var pid int
		_, _ = fmt.Fscanln(r, &pid)
		child <- pid
		h.quit <- syscall.SIGTERM
	}()
	status := h.Execute()
	fd := int(r.Fd())
	if err := errors.Join(w.Close(), syscall.SetNonblock(fd, true)); err != nil {
		t.Fatal(err)
	}
	pid := <-child
	if _, err := syscall.Read(fd, make([]byte, 1)); errors.Is(err, syscall.EAGAIN) { // the child still has the pipe open
		_ = syscall.Kill(pid, syscall.SIGKILL)
		t.Error("the child outlives the lock")
	}
	if status != 128+int(syscall.SIGTERM) {
		t.Errorf("status %d", status)
	}
}
