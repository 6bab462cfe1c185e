//go:build linux

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

const (
	writePause = 20 * time.Millisecond
	// Connection attempts time out early, because the kernel would retry only after a second.
	dialLimit = 100 * time.Millisecond
	// An answer may take long. After a takeover the cluster resets old connections, which ends the wait sooner.
	answerLimit = 30 * time.Second
)

// startWriter writes numbered rows with the service's own client program, on one connection for as long as that works.
func startWriter(t testing.TB, room *hardware.Room, r recipe) *writing {
	ctx, cancel := context.WithCancel(context.Background())
	w := &writing{cancel: cancel, done: make(chan error)}
	go func() {
		defer close(w.done)
		for ; ctx.Err() == nil; time.Sleep(writePause) {
			if c, err := room.Dial(fmt.Sprintf("%s:%d", recipeAddress, r.port), dialLimit); err == nil {
				c.Close()
				if err := w.session(ctx, room, r); err != nil && ctx.Err() == nil {
					t.Errorf("start the client: %v", err)
					return
				}
			}
		}
	}()
	t.Cleanup(func() { w.stop() })
	return w
}

// session runs the client program until a row is not acknowledged. It fails only if the program cannot be started.
func (c *writing) session(ctx context.Context, room *hardware.Room, r recipe) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "-t", strconv.Itoa(room.Hub()), "-n", "sh", "-c", "exec 2>&1 "+r.client) // redis-cli continues after an error
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	requests, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	timeout := time.AfterFunc(answerLimit, cancel)
	for answers := bufio.NewScanner(out); ; time.Sleep(writePause) {
		c.mu.Lock()
		c.asked++
		n := c.asked
		c.mu.Unlock()
		timeout.Reset(answerLimit)
		fmt.Fprintf(requests, r.request+"\n", n)
		if !answers.Scan() || answers.Text() != strconv.Itoa(n) {
			break
		}
		c.mu.Lock()
		c.acks = append(c.acks, ack{n, time.Now()})
		c.mu.Unlock()
	}
	timeout.Stop()
	cancel()
	_ = cmd.Wait() // it has failed or was killed
	return nil
}
