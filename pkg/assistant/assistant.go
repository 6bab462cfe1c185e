// Package assistant runs the small programs that know an application, and reads what they say. They follow the convention
// of monitoring plugins: a status from 0 to 3, and a line of text. docs/tasks/assistants.md describes the lines.
package assistant

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/look"
	"github.com/holdfast-ha/holdfast/pkg/worker"
)

// The statuses of an assistant.
const (
	OK = iota
	Warning
	Critical
	Unknown
)

const (
	// Limit is how long an assistant may run.
	Limit     = 10 * time.Second
	maxOutput = 64 << 10
)

// An Order is what a shipped assistant gets on its standard input.
type Order struct {
	Question look.Question
	// Server is the oldest process that runs the assistant's program. On a standby it has only that program.
	Server look.Runner
	PIDs   []int
	// Open are the files that its processes have open. MoreOpen means that there may be others.
	Open     []string
	MoreOpen bool
	Deleted  []look.Deleted
	// Files may be its configuration. On a standby, Config is the holder's main file.
	Files       []string
	Config      string
	MountPoints []string
	// Addresses are where clients reach it. Without Clients, the assistant must not connect.
	Addresses []netip.AddrPort
	Clients   bool
}

// A Job is one run of an assistant: a shipped one with its order, or else a command.
type Job struct {
	Shipped              string
	Order                Order
	Command, Environment []string
	UID, GID             uint32
	Groups               []uint32
}

// An Answer is how it has ended.
type Answer struct {
	Status int
	Output string
}

// Run runs an assistant through clworker, and ends it with all that it has started.
func Run(ctx context.Context, j Job) (Answer, error) {
	program, err := worker.Path()
	order, other := json.Marshal(j.Order)
	if err = cmp.Or(err, other); err != nil {
		return Answer{}, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, Limit, fmt.Errorf("it has not ended after %v", Limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, program, append([]string{"assist", "--"}, j.Command...)...) //nolint:gosec // our own program
	if j.Shipped != "" {
		cmd.Args, cmd.Stdin = []string{program, "assist", j.Shipped}, bytes.NewReader(order)
	}
	out := &bounded{}
	cmd.Dir, cmd.Stdout, cmd.WaitDelay = "/", out, time.Second
	cmd.Env = append([]string{"PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=/", "LC_ALL=C", "GOMAXPROCS=1"}, j.Environment...)
	if cmd.SysProcAttr = (&syscall.SysProcAttr{Setpgid: true}); int(j.UID) != os.Geteuid() {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: j.UID, Gid: j.GID, Groups: j.Groups}
	}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err = cmd.Run(); errors.Is(err, exec.ErrWaitDelay) { // what it has left behind still has its output open
		_, err = cmd.Cancel(), nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); err == nil || ok && exit.Exited() {
		return Answer{cmd.ProcessState.ExitCode(), out.text.String()}, nil
	}
	return Answer{}, cmp.Or(context.Cause(ctx), err)
}

// bounded keeps the beginning of an output.
type bounded struct{ text bytes.Buffer }

func (b *bounded) Write(p []byte) (int, error) {
	b.text.Write(p[:min(len(p), maxOutput-b.text.Len())])
	return len(p), nil
}

// Exec replaces this process with an assistant that the definition names. It returns only if that fails.
func Exec(command []string) error {
	if len(command) == 0 {
		return errors.New("no assistant is named")
	}
	look.Unconfine()
	return fmt.Errorf("%s cannot be run: %w", command[0], syscall.Exec(command[0], command, os.Environ())) //nolint:gosec // the daemon has checked it
}
