package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Runner runs a command, like executor.Runner's Run method.
type Runner func(context.Context, executor.Command) executor.Outcome

// Run has clworker carry out an order. c holds the arguments, the scope and the timeouts.
func Run(ctx context.Context, run Runner, c executor.Command, order any) executor.Outcome {
	path, err := location()
	if err == nil {
		c.Stdin, err = Encode(order)
	}
	if err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	c.Path, c.Trusted, c.KillSignal = path, true, int(syscall.SIGTERM)
	c.Warn = func(executor.Command, time.Duration) {} // a long job must not raise config_too_long
	out := run(ctx, c)
	if failed, ok := errors.AsType[*fs.PathError](out.Err); ok && failed.Path == path {
		out.Err = Unusable(path, failed.Err)
	} else if out.Signal == syscall.SIGSEGV.String() || out.Signal == syscall.SIGBUS.String() {
		out.Err = Unusable(path, errors.New(out.Signal)) // Go catches these itself, unless the file is truncated
	}
	return out
}

// Ask is like Run, for a command whose last line of output is its answer in JSON.
func Ask(ctx context.Context, run Runner, c executor.Command, order, answer any) error {
	c.Private, c.OutputLimit = true, maxAnswer
	out := Run(ctx, run, c, order)
	if out.Err != nil {
		return Failure(out)
	}
	if json.Unmarshal([]byte(lastLine(out.Output)), answer) != nil {
		return fmt.Errorf("%s reported no result. %s", Name, remedy)
	}
	return nil
}

// maxAnswer is large enough for a list of several thousand disks.
const maxAnswer = 4 << 20

// Failure returns the error of a run. If clworker exited with an error itself, that is its last line of output.
func Failure(out executor.Outcome) error {
	if last := lastLine(out.Output); out.Exit == 1 && last != "" {
		return errors.New(last)
	}
	return out.Err
}

func lastLine(output string) string {
	output = strings.TrimSpace(output)
	return output[strings.LastIndexByte(output, '\n')+1:]
}

// Stream runs clworker with these arguments, and copies its standard output to w.
func Stream(ctx context.Context, w io.Writer, args ...string) error {
	path, err := Path()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = []string{"PATH=/opt/freeware/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/", "LC_ALL=C", wantsCode + "=1"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // kill its ssh too
	cmd.WaitDelay = 5 * time.Second
	var stderr bytes.Buffer // one line, or the stacks of a crash
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	host.DropPriority(cmd)
	if err := cmd.Start(); err != nil {
		return Unusable(path, err)
	}
	defer context.AfterFunc(ctx, func() { out.Close() })() // a process that hangs in the store keeps the pipe open
	_, copied := io.Copy(w, out)
	if copied != nil {
		_ = cmd.Cancel() // it may have exited already
	}
	switch err := cmd.Wait(); {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case copied != nil:
		return copied
	case err != nil:
		text, code, _ := strings.Cut(stderr.String(), "\x00")
		return fmt.Errorf("%s has failed (%w): %w", Name, err, problem.Received(code, phrase.ShortenMiddle(strings.TrimSpace(text), 2000)))
	}
	return nil
}

// wantsCode is set in the environment by Stream. People get only the text.
const wantsCode = "CLWORKER_SEND_CODE"

// PrintFailure writes the error with which clworker ends. For Stream, a zero byte and the error's code follow.
func PrintFailure(stderr io.Writer, err error) {
	fmt.Fprintln(stderr, err)
	if os.Getenv(wantsCode) != "" {
		fmt.Fprint(stderr, "\x00", problem.CodeOf(err))
	}
}
